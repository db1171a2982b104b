import { diffLines, type Change } from 'diff';
import { useMemo, type ReactNode } from 'react';

/** Beyond this many changed lines, the values are shown as replaced whole. */
const MAX_EDITS = 500;
const CONTEXT_LINES = 3;

type Props = { readonly label: string; readonly before: string; readonly after: string };

export function Diff({ label, before, after }: Props): ReactNode {
  const parts = useMemo(() => partsOf(before, after), [before, after]);
  return (
    <div className="diff scroll mono wrap" role="group" aria-label={label} tabIndex={0}>
      {parts.map(({ added, removed, value }, index) => {
        const lines = value.replace(/\n$/, '').split('\n');
        if (added === true)
          return (
            <ins key={index} className="tinted" data-tone="good">
              {marked('+', lines)}
            </ins>
          );
        if (removed === true)
          return (
            <del key={index} className="tinted" data-tone="bad">
              {marked('-', lines)}
            </del>
          );
        const hidden = lines.length - 2 * CONTEXT_LINES;
        if (hidden > 1) lines.splice(CONTEXT_LINES, hidden, `… ${hidden} unchanged lines`);
        return <span key={index}>{marked(' ', lines)}</span>;
      })}
    </div>
  );
}

const marked = (mark: string, lines: readonly string[]): string => lines.map((line) => `${mark} ${line}`).join('\n');

function partsOf(before: string, after: string): (Partial<Change> & { value: string })[] {
  const parts = diffLines(before, after, { maxEditLength: MAX_EDITS, ignoreNewlineAtEof: true });
  return (
    parts ??
    [
      { removed: true, value: before },
      { added: true, value: after },
    ].filter(({ value }) => value !== '')
  );
}
