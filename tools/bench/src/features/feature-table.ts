import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { describeMachine } from '../../../../test/support/measuring/machine.js';
import { INTERFACES, type Interface } from './feature.js';

const PAGE = 'docs/reference/feature-times.md';
const MEASURED = /(?<=<!-- measured -->\n).*(?=<!-- end measured -->)/s;

/** The times are in milliseconds: at the usual size, and at ten times that. */
export type Row = { readonly label: string; readonly times: Partial<Record<Interface, number[]>> };

const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;

/** More than two digits would be noise. */
const rounded = (ms: number): string => ms.toLocaleString('en-US', { maximumSignificantDigits: 2 });

export function tableRow({ label, times }: Row): string {
  const columns = Object.keys(INTERFACES) as Interface[];
  return line([label, ...columns.map((column) => times[column]?.map(rounded).join('→') ?? '')]);
}

export function publishTable(rows: readonly Row[]): void {
  const { cpu, cores, node } = describeMachine();
  const commit = execFileSync('git', ['describe', '--always', '--dirty', '--exclude=*'], { encoding: 'utf8' }).trim();
  const headings = ['Feature, at its usual size', ...Object.values(INTERFACES)];
  const table = [line(headings), line(headings.map(() => '---')), ...rows.map(tableRow)].join('\n');
  const origin = `Measured at commit ${commit}, with Node ${node}. Nodes, clients and the browser shared ${cores} cores (${cpu}).`;
  const text = readFileSync(PAGE, 'utf8').replace(MEASURED, () => `\n${table}\n\n${origin}\n\n`);
  writeFileSync(PAGE, text);
  execFileSync('npx', ['oxfmt', PAGE]);
}
