import { describe, expect, it } from 'vitest';
import { VERSION as NODE_VERSION } from '@latchkey/node-service';
import { CURRENT_BEHAVIOUR } from '@latchkey/state-machine';
import { VERSION as CLI_VERSION } from '../../../apps/cli/src/version.js';
import { VERSION as SDK_VERSION } from '../../../apps/sdk/src/version.js';
import {
  peerProtocolVersion,
  protocolVersionFor,
} from '../../../libs/transport-socketio/src/handshake/peer-handshake.js';
import { FORMATS, seriesOf } from '../../distribution/releases.js';
import { readSource } from './source-files.js';

/** Read from the source text, because most of these constants are private to their library. */
function highest(path: string, declaration: string): number {
  const matches = readSource(path).matchAll(new RegExp(`${declaration}[^=\\n]*[=:] (\\d+);`, 'g'));
  return Math.max(...[...matches].map(([, digits]) => Number(digits)));
}

const versionIn = (manifest: string): string => (JSON.parse(readSource(manifest)) as { version: string }).version;
const VERSION = versionIn('package.json');
const SERIES = seriesOf(VERSION);

describe('the version', () => {
  it('is the same for the node, the CLI and both packages', () => {
    const versions = [
      NODE_VERSION,
      CLI_VERSION,
      SDK_VERSION,
      versionIn('apps/sdk/package.json'),
      versionIn('package-lock.json'),
    ];
    expect(versions).toEqual(versions.map(() => VERSION));
  });

  it('changes when a stored or wire format does', () => {
    expect({
      behaviour: CURRENT_BEHAVIOUR,
      stateRows: highest('libs/state-machine/src/rows/state-rows.ts', 'const ROW_FORMAT'),
      logEntries: highest('libs/storage-postgres/src/codec/entries-codec.ts', 'const CODEC_VERSION'),
      postgresStore: highest('libs/storage-postgres/src/identity/store-format.ts', 'const NEWEST_STORE_FORMAT'),
      embeddedStore: highest('libs/storage-lmdb/src/identity/identity-record.ts', 'const STORE_FORMAT'),
      backup: highest('libs/backup/src/backup-format.ts', 'const BACKUP_VERSION'),
      clusterJson: highest('apps/cli/src/supervisor/cluster-state.ts', 'readonly version'),
      clientWire: highest('libs/contracts/src/protocol.ts', 'const PROTOCOL_VERSION'),
      peerProtocol: highest('libs/transport-socketio/src/handshake/peer-handshake.ts', 'const peerProtocolVersion'),
      peerFrames: highest('libs/transport-socketio/src/codec/peer-codec.ts', 'const frameVersion'),
    }).toEqual(FORMATS[SERIES]);
  });
});

// Otherwise an older build would open the store or join the cluster, and skip the entries that it cannot read.
describe('the current cluster version', () => {
  it.each(['postgresStore', 'embeddedStore', 'peerProtocol'])('has a higher %s than any release without it', (kind) => {
    const current = FORMATS[SERIES]?.[kind];
    const older = Object.values(FORMATS).filter(({ behaviour = 0 }) => behaviour < CURRENT_BEHAVIOUR);
    expect(current).toBeGreaterThan(Math.max(...older.map((formats) => formats[kind] ?? 0)));
  });

  it('requires the newest peer protocol, and the lowest version that a node serves requires the oldest', () => {
    expect(protocolVersionFor(CURRENT_BEHAVIOUR)).toBe(peerProtocolVersion);
    expect(protocolVersionFor(9)).toBe(FORMATS['1.0']?.['peerProtocol']);
  });
});
