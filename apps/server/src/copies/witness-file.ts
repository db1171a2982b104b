import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import type { PartLogger } from '@latchkey/node-service';
import type { ConfirmedPosition, StoreWitness } from '@latchkey/replica';
import { writeFileWhole } from '@latchkey/files';
import type { NodeSettings } from '../settings/settings.js';

type NodeAddress = Pick<NodeSettings, 'clusterId' | 'nodeId' | 'clientPort' | 'peerPort' | 'dataDir'>;

/**
 * Records what the store has confirmed in a file, in the user's state directory or, where that is read-only as in the
 * chart, in the temporary one.
 */
export class WitnessFile implements StoreWitness {
  private readonly paths: readonly string[];
  private written = '';

  constructor(
    { clusterId, nodeId, clientPort, peerPort, dataDir }: NodeAddress,
    private readonly logger: PartLogger,
  ) {
    // The name does not depend on the database URL, which a failover may change.
    const address = JSON.stringify([clusterId, nodeId, clientPort, peerPort, dataDir && resolve(dataDir)]);
    const name = `latchkey-store-${createHash('sha256').update(address).digest('hex').slice(0, 32)}.json`;
    this.paths = [...stateDirectory(), tmpdir()].map((directory) => join(directory, name));
  }

  write(position: ConfirmedPosition): void {
    const text = JSON.stringify(position);
    if (text === this.written) return;
    this.written = text;
    const path = this.paths.find((each) => tryWrite(each, text));
    if (path !== undefined) return this.logger.info('noted what the store has confirmed', { path, ...position });
    this.logger.warn('cannot note what the store has confirmed; do not restart this node on an older copy of it', {
      paths: this.paths,
    });
  }

  read(): ConfirmedPosition | null {
    for (const path of this.paths) {
      try {
        return JSON.parse(readFileSync(path, 'utf8')) as ConfirmedPosition;
      } catch (error) {
        // There is none unless the store has failed.
        if (!existsSync(path)) continue;
        const message = 'cannot read the note of what the store had confirmed; only peers can now detect an older copy';
        this.logger.warn(message, { path, error: String(error) });
      }
    }
    return null;
  }

  erase(): void {
    this.written = '';
    for (const path of this.paths) remove(path);
  }
}

function stateDirectory(): string[] {
  try {
    return [join(process.env['XDG_STATE_HOME'] || join(homedir(), '.local/state'), 'latchkey')];
  } catch {
    // A container may run under a user id that has no home.
    return [];
  }
}

function tryWrite(path: string, text: string): boolean {
  try {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    writeFileWhole(path, text);
    return true;
  } catch {
    // An earlier note here would hide the one that is written elsewhere.
    remove(path);
    return false;
  }
}

function remove(path: string): void {
  try {
    rmSync(path, { force: true });
  } catch {
    // A leftover note is harmless: it names less than the store holds.
  }
}
