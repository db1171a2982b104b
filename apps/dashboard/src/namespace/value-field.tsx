import { NativeSelect, Switch, Textarea } from '@mantine/core';
import type { ReactNode } from 'react';
import { MASK } from './edit.js';
import { FlagField, type Overrides } from './flag-field.js';
import { flagOf } from './flag.js';
import { converted, FIELD_TYPES, type FieldType, type Input } from './typed-input.js';

const MAX_ROWS = 8;
const MAX_LARGE_ROWS = 18;
/** Roughly; the field's width varies. */
const ROW_CHARACTERS = 46;
const TYPE_OPTIONS = Object.entries(FIELD_TYPES).map(([value, label]) => ({ value, label }));

type Props = { readonly label: string; readonly input: Input; readonly onChange: (input: Input) => void };
type ValueProps = Props & {
  readonly isSecret?: boolean;
  readonly isLarge?: boolean;
  readonly choices?: readonly string[] | undefined;
  readonly overrides?: Overrides | undefined;
  readonly problem: string | null;
};

export function ValueField(props: ValueProps): ReactNode {
  const { label, input, isSecret = false, isLarge = false, choices, overrides, problem, onChange } = props;
  const { text } = input;
  const flag = input.type === 'flag' && !isSecret ? flagOf(overrides?.json ?? text) : null;
  if (flag !== null) return <FlagField {...{ label, flag, text, overrides, problem, onChange }} />;
  // Text that is being typed stays in its box, even once it is a flag.
  const type = input.type === 'flag' ? 'json' : input.type;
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
  const maxRows = isLarge ? MAX_LARGE_ROWS : MAX_ROWS;
  const lines = text.split('\n', maxRows);
  const wrapped = lines.reduce((sum, line) => sum + 1 + Math.floor(line.length / ROW_CHARACTERS), 0);
  const rows = Math.min(maxRows, Math.max(isLarge && type === 'json' ? 3 : 1, wrapped));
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
