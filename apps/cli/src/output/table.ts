import { printable } from './printable.js';

export { printable };

/** One column: its heading, and how a row shows there. */
export type Column<Row> = {
  readonly heading: string;
  readonly cell: (row: Row) => string;
  /** Numbers line up on the right. */
  readonly align?: 'left' | 'right';
  /** Never cut. For the last column, which pushes no other aside. */
  readonly isWhole?: boolean;
};

/** A cell longer than this is cut, so that one long value does not break the table. */
const MAX_CELL_CHARACTERS = 96;
const GAP = '  ';

function shortened(text: string): string {
  const clean = printable(text);
  return clean.length > MAX_CELL_CHARACTERS ? `${clean.slice(0, MAX_CELL_CHARACTERS - 1)}…` : clean;
}

/** Aligned columns with a heading line; no line has spaces at its end. */
export function formatTable<Row>(columns: readonly Column<Row>[], rows: readonly Row[]): string {
  const cells = rows.map((row) =>
    columns.map((column) => (column.isWhole === true ? printable : shortened)(column.cell(row))),
  );
  const widths = columns.map((column, at) =>
    cells.reduce((width, line) => Math.max(width, line[at]?.length ?? 0), column.heading.length),
  );
  const line = (texts: readonly string[]): string =>
    texts
      .map((text, at) => {
        const width = widths[at] ?? 0;
        return columns[at]?.align === 'right' ? text.padStart(width) : text.padEnd(width);
      })
      .join(GAP)
      .trimEnd();
  return [line(columns.map((column) => column.heading)), ...cells.map(line)].join('\n');
}
