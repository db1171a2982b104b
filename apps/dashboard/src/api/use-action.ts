import { useMutation, type UseMutationOptions, type UseMutationResult } from '@tanstack/react-query';
import { useRef } from 'react';

/** A mutation that ignores calls while it runs. A button is disabled only by the next render, which a second press can precede. */
export function useAction<Result, Input = void>(
  options: Omit<UseMutationOptions<Result, Error, Input>, 'onSettled'>,
): UseMutationResult<Result, Error, Input> {
  const isRunning = useRef(false);
  const mutation = useMutation({ ...options, onSettled: () => void (isRunning.current = false) });
  const mutate: typeof mutation.mutate = (...args) => {
    if (isRunning.current) return;
    isRunning.current = true;
    mutation.mutate(...args);
  };
  return { ...mutation, mutate };
}

/** The first click may have finished its action, or moved the page, so the second would repeat it or hit something else. */
export function ignoreDoubleClicksOnButtons(): void {
  let beganOnButton = false;
  const filter = (event: MouseEvent): void => {
    if (event.detail <= 1)
      beganOnButton = event.target instanceof Element && event.target.closest('.mantine-Button-root') !== null;
    else if (beganOnButton) {
      event.preventDefault();
      event.stopPropagation();
    }
  };
  addEventListener('click', filter, { capture: true });
}
