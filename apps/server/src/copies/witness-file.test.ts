import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { logIndex, nodeId, term } from '@latchkey/raft';
import { expect, it, vi } from 'vitest';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import { WitnessFile } from './witness-file.js';

it('warns of a note that it cannot read, but not of a missing one', () => {
  const home = scratchDirectory();
  vi.stubEnv('XDG_STATE_HOME', home);
  const warn = vi.fn();
  const address = { clusterId: 'test', nodeId: nodeId('n1'), clientPort: 1, peerPort: 2, dataDir: home };
  const witness = new WitnessFile(address, { ...console, info: vi.fn(), warn, fatal: vi.fn() });
  expect([witness.read(), warn.mock.calls]).toEqual([null, []]);

  witness.write({ storeId: 'store', term: term(1), keptIndex: logIndex(1) });
  const path = join(home, 'latchkey', readdirSync(join(home, 'latchkey')).join());
  writeFileSync(path, '{"storeId":');
  expect(witness.read()).toBeNull();
  expect(warn.mock.calls).toEqual([[expect.stringContaining('cannot read'), expect.objectContaining({ path })]]);
});
