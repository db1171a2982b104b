import { beforeAll, describe, expect, it } from 'vitest';
import { ROOT } from '../../repo/rules/source-files.js';
import { RELEASE_0_1, RELEASE_0_2, RELEASES_SINCE_0_2 } from './fixture.js';
import { sdkBreaks, type PackageSurface } from './surface/sdk-breaks.js';
import {
  emitDeclarations,
  parseDeclarations,
  readEntryPoints,
  readSubpaths,
  type EntryPoints,
} from './surface/sdk-declarations.js';

const RELEASED = RELEASE_0_1.text('sdk-declarations.txt');
const PACKAGES = RELEASE_0_2.text('declarations.txt');
const ENTRY_POINTS = RELEASE_0_2.json<EntryPoints>('entry-points.json');

const surfaceOf = (
  text: string,
  entryPoints: EntryPoints = { '@latchkey/sdk': 'apps/sdk/src/index.d.ts' },
): PackageSurface => ({ entryPoints, declarations: parseDeclarations(text) });

function breaksAfterEdit(from: string, to: string): string[] {
  expect(RELEASED).toContain(from);
  return sdkBreaks(surfaceOf(RELEASED), surfaceOf(RELEASED.replaceAll(from, to)));
}

describe('the declarations of both packages', () => {
  let current: PackageSurface;

  beforeAll(() => {
    const entryPoints = readEntryPoints(ROOT);
    current = { entryPoints, declarations: emitDeclarations(ROOT, entryPoints) };
  });

  it('keep everything that 0.1.0 declared', () => {
    expect(sdkBreaks(surfaceOf(RELEASED), current)).toEqual([]);
  });

  it.each(RELEASES_SINCE_0_2)('keep everything that $name declared', (release) => {
    const released = surfaceOf(release.text('declarations.txt'), release.json('entry-points.json'));
    expect(sdkBreaks(released, current)).toEqual([]);
  });

  it.each(RELEASES_SINCE_0_2.slice(1))('can be imported by every specifier of $name', (release) => {
    expect(readSubpaths(ROOT)).toEqual(expect.arrayContaining(release.json<string[]>('subpaths.json')));
  });

  it('are compared for every entry point, and for what a plug-in must implement', () => {
    const edited = PACKAGES.replace('interface LogStore {', '$& flush(): void;');
    const replicaOnly = { 'latchkey/replica': ENTRY_POINTS['latchkey/replica'] ?? '' };
    const breaks = sdkBreaks(surfaceOf(PACKAGES, ENTRY_POINTS), surfaceOf(edited, replicaOnly));
    expect(new Set(breaks.map((problem) => problem.split(' ')[0]))).toEqual(new Set(Object.keys(ENTRY_POINTS)));
    expect(breaks).toContainEqual(expect.stringContaining('.flush: now required'));
  });
});

describe('the comparison of declarations', () => {
  it.each([
    ['guardFence: removed', ', guardFence }', ' }'],
    ['Lock: exported as a type only', 'export { Lock }', 'export type { Lock }'],
    ['.assertHeld: removed', 'assertHeld(): void;', 'private assertHeld;'],
    ['connect(options).clientName: removed', 'readonly clientName?: string;', ''],
    ['connect(options).token: now required', 'readonly clientName?', 'token: string; $&'],
    ['.lock(name): changed from string to "a"', 'lock(name: string)', "lock(name: 'a')"],
    ['.lock(): requires more arguments', 'lock(name: string', '$&, mode: string'],
    ['.put(value): no longer includes Uint8Array', 'ValueInput = string | Uint8Array', 'ValueInput = string'],
    ['.acquire()<>: changed from Lock to Lock | null', 'Promise<Lock>', 'Promise<Lock | null>'],
    ['no longer includes "CLIENT_CLOSED"', " | 'CLIENT_CLOSED'", ''],
    ['.on(name): no longer includes "sessionLost"', 'sessionLost: {', 'lost: {'],
    ['.inspect()<>.queue<>.waitedMs: removed', 'readonly waitedMs: number;', ''],
    ['.run(work)(context).lock: changed', 'readonly lock: Lock;', 'readonly lock?: Lock;'],
    ['.assertHeld(): changed from void to unknown', 'assertHeld(): void;', 'assertHeld(): unknown;'],
    ['.close()<>: changed from void to boolean', 'close(): Promise<void>;', 'close(): Promise<boolean>;'],
    ['.json(): changed from Value to unknown', 'unknown>(): Value;', 'unknown>(): unknown;'],
    ['LatchkeyError(info): removed', 'message: string, info?: ErrorInfo)', 'message: string)'],
  ])('reports %s', (problem, from, to) => {
    expect(breaksAfterEdit(from, to)).toContainEqual(expect.stringContaining(problem));
  });

  it.each([
    ['a new method', 'assertHeld(): void;', '$& extend(): void;'],
    ['a new overload', 'lock(name: string)', 'lock(id: number): void; $&'],
    ['a new optional parameter', 'lock(name: string', '$&, mode?: string'],
    ['a new option', 'readonly clientName?', 'token?: string; $&'],
    ['a new field of a result', 'readonly waitedMs: number;', '$& weight: number;'],
    ['a new error code', " | 'CLIENT_CLOSED'", "$& | 'NEW'"],
    ['a new event', 'sessionLost: {', 'warning: string; $&'],
    ['a wider input', 'ValueInput = string', '$& | number'],
    ['a change of internals', 'constructor(core: ClientCore', 'private other; $&, more: number'],
  ])('accepts %s', (_change, from, to) => {
    expect(breaksAfterEdit(from, to)).toEqual([]);
  });
});
