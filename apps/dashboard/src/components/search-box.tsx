import { Kbd, TextInput } from '@mantine/core';
import { useDebouncedCallback, useWindowEvent } from '@mantine/hooks';
import { Search } from 'lucide-react';
import { useRef, type ReactNode } from 'react';

const DEBOUNCE_MS = 150;

type Props = {
  readonly label: string;
  readonly initial?: string;
  /** `typed` keeps the spaces around the text, which may be part of a name. */
  readonly onSearch: (text: string, typed: string) => void;
};

/** The `/` key focuses it. */
export function SearchBox({ label, initial = '', onSearch }: Props): ReactNode {
  const input = useRef<HTMLInputElement>(null);
  const search = useDebouncedCallback(onSearch, DEBOUNCE_MS);
  useWindowEvent('keydown', (event) => {
    if (event.key !== '/' || document.activeElement?.closest('input, textarea, [role=dialog]')) return;
    event.preventDefault();
    input.current?.focus();
  });
  return (
    <TextInput
      ref={input}
      type="search"
      aria-label={label}
      placeholder={label}
      defaultValue={initial}
      miw={250}
      leftSection={<Search />}
      rightSection={<Kbd size="xs">/</Kbd>}
      onChange={(event) => search(event.target.value.trim(), event.target.value)}
    />
  );
}
