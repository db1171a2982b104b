// A sync makes a namespace match a file, and keeps what people have changed by hand since. The words of this folder:
// - A source is one synced folder. Its claim on a key records that its file has that key.
// - A key's base is the value that the last sync wrote or adopted. To adopt a stored value is to claim it without writing.
// - A hand edit is any write or deletion of the key since then.
// - A key's form is what a file's format leaves open: its name, its type, and whether a map is one value.
import { valueAt, type KeptEdits } from '@latchkey/config/jobs';
import type { SyncContext, SyncFile } from '@latchkey/contracts';
import { schedulerOf } from '@latchkey/scheduler';
import type { RunCall } from '../../call/call.js';
import type { KeptSecrets } from '../secrets/keep-secrets.js';
import type { FileSecrets } from '../secrets/copies-in-file.js';
import { bytesOfText } from '../../wire/key-text.js';
import type { ConfigParts } from '../commit/config-parts.js';
import { importTarget, parseFile, refuseAlterations, type Import } from '../edits/import-export.js';
import { snapshotAt } from '../settings/snapshots.js';
import { basesOf } from './bases.js';
import { Fingerprints } from './fingerprints.js';
import type { Value } from '../settings/json-values.js';
import type { Sides } from './key-values.js';
import { refuseOthersKeys } from './other-authors.js';
import { ownershipOf, shapeOf, type Ownership, type Viewer } from './ownership.js';
import { compareThreeWays, type Comparison } from './three-way.js';

export type FileRequest = SyncFile & SyncContext;

/** One file, compared with its namespace as of `revision`. */
export type Compared = Comparison &
  Sides &
  Ownership & {
    readonly request: FileRequest;
    readonly revision: number;
    readonly fingerprints: Fingerprints;
    readonly parsed: Import;
    readonly kept: KeptSecrets;
    readonly secrets: FileSecrets;
    /** Reads the file again, with these edits in it. */
    readonly parse: (edits: KeptEdits) => Promise<Import>;
    /** Compares the same reading of the file with the present settings. */
    readonly again: () => Promise<Compared>;
  };

export const viewerOf = ({ source = '', takeOver = source }: SyncContext): Viewer => ({
  source: bytesOfText(source),
  former: bytesOfText(takeOver),
});

export const hasConflict = ({ edits }: Comparison): boolean => edits.some(({ state }) => state === 'conflict');

/** @throws WireError */
export async function compareFile(parts: ConfigParts, request: FileRequest, call: RunCall): Promise<Compared> {
  const { namespace, format, schema } = request;
  const [scheduler, viewer] = [schedulerOf(parts.clock), viewerOf(request)];
  const read = async (): Promise<Pick<Compared, 'revision' | 'stored' | 'bases'>> => {
    const { revision } = parts.reader;
    const bases = await scheduler.run(basesOf(parts.reader, namespace));
    return { revision, bases, stored: await snapshotAt(parts, { namespace }, revision) };
  };
  const isText = format === 'env' || format === 'properties';
  const textFile = isText ? bytesOfText(request.fileName) : null;
  const first = await read();
  const { settings, ...shape } = await scheduler.run(shapeOf(first.stored, first.bases, viewer, textFile));
  // With `prune`, the target holds the file's keys and no others. `strict` leaves out the warnings about unchanged values.
  const parse = (edits?: KeptEdits): Promise<Import> =>
    parseFile(parts, { ...request, prune: true, strict: true }, { stored: settings, ...shape, call, schema, edits });
  const parsed = await parse();
  refuseAlterations(request, parsed.imported);
  const { keys, values } = parsed.imported;
  const { target: file, kept, secrets } = await scheduler.run(importTarget(parts, parsed, settings));
  const reading = {
    ...{ request, file, parsed, kept, secrets, parse },
    plainAt: (key: string): Value => (keys.includes(key) ? valueAt(values, keys.indexOf(key)) : null),
    overwrite: request.overwrite === true || new Set(request.overwrite),
    isText,
    fingerprints: new Fingerprints(parts.sealer, namespace),
  } as const;
  const compare = async (state: typeof first): Promise<Compared> => {
    const known = { ...reading, ...state };
    const sides = { ...known, ...(await scheduler.run(ownershipOf(state.bases, viewer, known))) };
    const again = async (): Promise<Compared> => compare(await read());
    const compared = { ...sides, ...(await scheduler.run(compareThreeWays(sides))), again };
    refuseOthersKeys(parts, compared, call);
    return compared;
  };
  return compare(first);
}
