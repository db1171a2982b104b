import { printable } from './printable.js';

const REDRAW_MS = 100;
const CLEAR_LINE = '\r\x1b[K';
const DEFAULT_COLUMNS = 80;

/** Reports the current step, and how far it is. */
export type Progress = (step: string, amount?: string) => void;

export const percentOf = (done: number, total: number): string =>
  `${Math.floor((100 * done) / Math.max(1, done, total))}%`;

/** One line on stderr that is overwritten. */
export type StatusLine = { readonly show: (text: string) => void; readonly erase: () => void };

/** Null without a terminal. */
export function statusLine(): StatusLine | null {
  const { stderr } = process;
  if (!stderr.isTTY || process.env['TERM'] === 'dumb') return null;
  return {
    // A line that wraps cannot be erased.
    show: (text) => void stderr.write(CLEAR_LINE + printable(text).slice(0, (stderr.columns || DEFAULT_COLUMNS) - 1)),
    erase: () => void stderr.write(CLEAR_LINE),
  };
}

/** Shows one line on stderr while `work` runs, and erases it afterwards. Writes nothing with `--json` or without a terminal. */
export async function withProgress<Result>(
  { json }: { readonly json: boolean },
  work: (progress: Progress) => Promise<Result>,
): Promise<Result> {
  const line = json ? null : statusLine();
  if (line === null) return work(() => undefined);
  let shown = { step: '', atMs: 0 };
  try {
    return await work((step, amount = '') => {
      if (step === shown.step && performance.now() - shown.atMs < REDRAW_MS) return;
      shown = { step, atMs: performance.now() };
      line.show(`${step} ${amount}`);
    });
  } finally {
    line.erase();
  }
}
