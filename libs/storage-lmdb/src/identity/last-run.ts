// A snapshot of the store's file system restores all that the store could say about itself, and an original knows
// nothing of a copy that ran meanwhile. So the last run is noted outside. The note need only last until a reboot, after
// which the tokens jump anyway.
import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeFileWhole } from '@latchkey/files';
import type { ClaimMark } from '@latchkey/replica';
import { messageOf } from '@latchkey/text';
import { readHead } from '../log/log-head.js';
import type { StoreDirectory, StoreFiles } from '../store-directory.js';
import { readIdentity } from './identity-record.js';

type LastRun = ClaimMark & { readonly lastIndex: number };

const pathOf = (storeId: string): string => join(tmpdir(), `latchkey-run-${storeId}.json`);
const lastIndexOf = ({ log, segments }: StoreFiles): number => segments.end(readHead(log)).lastIndex;

/** Whether the store, or a copy of it, has run on this machine, and these files lack that run or its end. */
export function lacksLastRun(files: StoreFiles): boolean {
  const { storeId, epoch, claims } = readIdentity(files.log);
  const run = readLastRun(storeId);
  if (run === null) return false;
  // The store forgets old claims, and may have run often with another temporary directory since.
  const isOtherClaim = claims.some((claim) => claim.epoch === run.epoch && claim.mark !== run.mark);
  return isOtherClaim || epoch < run.epoch || lastIndexOf(files) < run.lastIndex;
}

/** A node must also run where nothing but its store is writable. */
export function noteRun(directory: StoreDirectory): void {
  const files = directory.owned();
  const { storeId, claims } = readIdentity(files.log);
  const { epoch, mark } = claims.at(-1) ?? {};
  try {
    writeFileWhole(pathOf(storeId), JSON.stringify({ epoch, mark, lastIndex: lastIndexOf(files) }));
  } catch (error) {
    const message = 'cannot note this run in the temporary directory, so a snapshot of the store may go unnoticed';
    directory.options.logger?.info(message, { error: messageOf(error) });
  }
}

function readLastRun(storeId: string): LastRun | null {
  try {
    // Only noteRun writes it, and in one step.
    return JSON.parse(readFileSync(pathOf(storeId), 'utf8')) as LastRun;
  } catch {
    return null;
  }
}
