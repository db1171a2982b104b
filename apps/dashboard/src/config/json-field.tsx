import { Textarea } from '@mantine/core';
import { useEffect, useMemo, useRef, type ReactNode } from 'react';
import { problemOf } from './value-problem.js';

type Props = {
  readonly label: string;
  readonly placeholder: string | undefined;
  readonly description?: string | false;
  readonly text: string;
  readonly readOnly: boolean;
  readonly error: Error | null;
  readonly onChange: (text: string) => void;
};

/** Selects the part of the text that `error` refers to. */
export function JsonField({ text, error, onChange, ...field }: Props): ReactNode {
  const input = useRef<HTMLTextAreaElement>(null);
  const problem = useMemo(() => error && problemOf(error, text), [error, text]);
  useEffect(() => {
    if (problem?.span === undefined) return;
    const { offset, length } = problem.span;
    // Selecting first makes the browser scroll there when it gives the focus.
    input.current?.setSelectionRange(offset, offset + length);
    input.current?.focus();
  }, [problem]);
  return (
    <Textarea
      ref={input}
      {...field}
      classNames={{ input: 'mono', error: 'wrap' }}
      value={text}
      rows={Math.max(3, text.split('\n', 18).length)}
      resize="vertical"
      spellCheck={false}
      autoComplete="off"
      error={problem?.message}
      errorProps={{ role: 'alert', fz: 'sm', style: { whiteSpace: 'pre-line' } }}
      onChange={(event) => onChange(event.target.value)}
    />
  );
}
