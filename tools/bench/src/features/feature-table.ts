import { execFileSync } from 'node:child_process';
import { closeSync, fdatasyncSync, openSync, readFileSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { describeMachine } from '../../../../test/support/measuring/machine.js';
import { summarize } from '../../../../test/support/measuring/statistics.js';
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

/** Each write waits for the disk, whose speed can differ tenfold between runs on one virtual machine. */
function syncMs(folder: string): number {
  const file = openSync(join(folder, 'sync-probe'), 'w');
  const times = Array.from({ length: 100 }, () => {
    const startMs = performance.now();
    writeSync(file, 'probe', 0);
    fdatasyncSync(file);
    return performance.now() - startMs;
  });
  closeSync(file);
  return summarize(times).p50;
}

/** @param folder where the nodes had their data */
export function publishTable(rows: readonly Row[], folder: string): void {
  const { cpu, cores, node } = describeMachine();
  const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string };
  const headings = ['Feature, at its usual size', ...Object.values(INTERFACES)];
  const table = [line(headings), line(headings.map(() => '---')), ...rows.map(tableRow)].join('\n');
  const origin = `Measured on Latchkey ${version}, with Node ${node}. Nodes, clients and the browser shared ${cores} cores (${cpu}) and a disk whose sync took ${rounded(syncMs(folder))} ms.`;
  const text = readFileSync(PAGE, 'utf8').replace(MEASURED, () => `\n${table}\n\n${origin}\n\n`);
  writeFileSync(PAGE, text);
  execFileSync('npx', ['oxfmt', PAGE]);
}
