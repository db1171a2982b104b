import { describe, expect, it } from 'vitest';
import { ROOT } from '../../repo/rules/source-files.js';
import { LAST_RELEASE } from './fixture.js';
import { mismatches } from './intended-breaks.js';
import { sdkBreaks, type PackageSurface } from './surface/sdk-breaks.js';
import {
  emitDeclarations,
  parseDeclarations,
  readEntryPoints,
  readSubpaths,
  type EntryPoints,
} from './surface/sdk-declarations.js';

const PACKAGES = LAST_RELEASE.text('declarations.txt');
const ENTRY_POINTS = LAST_RELEASE.json<EntryPoints>('entry-points.json');
/** Declarations in the SDK's style, small enough to compile once for each kind of change. */
const SAMPLE = `// @filename: apps/sdk/src/index.d.ts
export { connect, LatchkeyError, guardFence } from './client.js';
export { Lock } from './client.js';
// @filename: apps/sdk/src/client.d.ts
type ValueInput = string | Uint8Array;
type ErrorInfo = { readonly cause?: unknown };
type Events = { sessionLost: { readonly error: Error }; connected: { readonly endpoint: string } };
type Waiter = { readonly lease: string; readonly waitedMs: number; };
type Context = { readonly lock: Lock; };
type ClientCore = { readonly id: string };
export declare class Lock {
  private core;
  assertHeld(): void;
}
declare class Mutex {
  private core;
  acquire(): Promise<Lock>;
  inspect(): Promise<{ readonly queue: readonly Waiter[] }>;
  run(work: (context: Context) => unknown): Promise<unknown>;
}
declare class Latchkey {
  private core;
  constructor(core: ClientCore);
  lock(name: string): Mutex;
  put(value: ValueInput): { json<Value = unknown>(): Value; };
  on<Name extends keyof Events>(name: Name, listener: (event: Events[Name]) => void): void;
  close(): Promise<void>;
}
export declare class LatchkeyError extends Error {
  readonly code: 'TIMEOUT' | 'LOCK_HELD' | 'CLIENT_CLOSED';
  constructor(message: string, info?: ErrorInfo);
}
export declare function connect(options: { readonly endpoints: string[]; readonly clientName?: string; }): Latchkey;
export declare function guardFence(token: number): void;
`;

const surfaceOf = (
  text: string,
  entryPoints: EntryPoints = { '@latchkey/sdk': 'apps/sdk/src/index.d.ts' },
): PackageSurface => ({ entryPoints, declarations: parseDeclarations(text) });

function breaksAfterEdit(from: string, to: string): string[] {
  expect(SAMPLE).toContain(from);
  return sdkBreaks(surfaceOf(SAMPLE), surfaceOf(SAMPLE.replaceAll(from, to)));
}

describe('the declarations of both packages', () => {
  it(`keep what ${LAST_RELEASE.name} declared`, () => {
    const entryPoints = readEntryPoints(ROOT);
    const current = { entryPoints, declarations: emitDeclarations(ROOT, entryPoints) };
    expect(mismatches('sdk', sdkBreaks(surfaceOf(PACKAGES, ENTRY_POINTS), current))).toEqual([]);
  });

  it(`can be imported by every specifier of ${LAST_RELEASE.name}`, () => {
    const current = readSubpaths(ROOT);
    const lost = LAST_RELEASE.json<string[]>('subpaths.json').filter((specifier) => !current.includes(specifier));
    const breaks = lost.map((specifier) => `${specifier}: removed`);
    expect(mismatches('subpaths', breaks)).toEqual([]);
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
