import { NativeSelect, Switch, Textarea } from '@mantine/core';
import type { ReactNode } from 'react';
import { MASK } from './edit.js';
import { converted, FIELD_TYPES, type FieldType, type Input } from './typed-input.js';

const MAX_ROWS = 8;
/** Roughly; the field's width varies. */
const ROW_CHARACTERS = 46;
const TYPE_OPTIONS = Object.entries(FIELD_TYPES).map(([value, label]) => ({ value, label }));

type Props = { readonly label: string; readonly input: Input; readonly onChange: (input: Input) => void };
type ValueProps = Props & {
  readonly isSecret: boolean;
  readonly choices: readonly string[] | undefined;
  readonly problem: string | null;
};

export function ValueField({ label, input, isSecret, choices, problem, onChange }: ValueProps): ReactNode {
  const { type, text } = input;
  const shared = {
    'aria-label': label,
    size: 'xs',
    error: problem,
    classNames: { input: isSecret ? 'mono concealed' : 'mono', error: 'wrap problem' },
  };
  if (type === 'boolean')
    return (
      <Switch
        aria-label={label}
        label={text}
        error={problem}
        py={5}
        classNames={{ label: 'mono', error: 'wrap problem' }}
        checked={text === 'true'}
        onChange={(event) => onChange({ type, text: String(event.target.checked) })}
      />
    );
  if (type === 'text' && choices !== undefined && !isSecret)
    return (
      <NativeSelect
        {...shared}
        data={[...new Set([...choices, text])]}
        value={text}
        onChange={(event) => onChange({ type, text: event.target.value })}
      />
    );
  const lines = text.split('\n', MAX_ROWS);
  const rows = Math.min(
    MAX_ROWS,
    lines.reduce((sum, line) => sum + 1 + Math.floor(line.length / ROW_CHARACTERS), 0),
  );
  // Not an <input>, which would silently drop the line ends of pasted text.
  return (
    <Textarea
      {...shared}
      rows={rows}
      value={text}
      placeholder={isSecret ? MASK : type === 'text' ? '(empty text)' : undefined}
      resize={rows > 1 ? 'vertical' : 'none'}
      spellCheck={false}
      autoComplete="off"
      onKeyDown={(event) => {
        const isPlainEnter = event.key === 'Enter' && !event.shiftKey && !event.nativeEvent.isComposing;
        if (!isPlainEnter || type === 'json' || lines.length > 1) return;
        event.preventDefault();
        event.currentTarget.form?.requestSubmit();
      }}
      onChange={(event) => onChange({ type, text: event.target.value })}
    />
  );
}

export function TypeSelect({ label, input, onChange }: Props): ReactNode {
  return (
    <NativeSelect
      aria-label={label}
      size="xs"
      w="6.25rem"
      data={TYPE_OPTIONS}
      value={input.type}
      // The options are the keys of FIELD_TYPES.
      onChange={(event) => onChange(converted(input, event.target.value as FieldType))}
    />
  );
}
