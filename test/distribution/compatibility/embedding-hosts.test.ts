// Programs that pass on 1.0.0, and depend on more than the types promise.
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { builtFile } from '../../support/launcher/built-file.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { Program } from '../../support/launcher/program.js';
import { createDatabase } from '../../support/postgres.js';
import { scratchDirectory } from '../../support/scratch.js';

/** Writes enough for a checkpoint, restarts, and prints the first row as its state machine reads it. */
async function restart(store: object, meanwhile: string) {
  const [peerPort] = await freePorts(1);
  const options = { clusterId: 'host', peerPort, settings: { logLevel: 'error', snapshotEntries: 100 }, ...store };
  const script = `
    import crypto from 'node:crypto';
    import fs from 'node:fs';
    import { setTimeout as sleep } from 'node:timers/promises';
    import { startReplica } from '${pathToFileURL(builtFile('server/bundle/package/replica.js')).href}';
    const retry = (call) => call().catch((error) => error.retry === 'safe' ? sleep(50).then(() => retry(call)) : Promise.reject(error));
    const restored = [];
    let isSaved = false;
    const start = () => startReplica({ ...${JSON.stringify(options)}, stateMachine: {
      apply() {}, advance() {}, changesSaved() { isSaved = true; },
      takeChanges: () => [[{ key: Buffer.from('k'), value: Buffer.from('v') }]],
      beginRestore: () => ({ add: (rows) => void restored.push(...rows), prepare: () => false, finish() {} }),
    } });
    let replica = await start();
    while (!isSaved) await retry(() => replica.propose(Buffer.from('x')));
    await replica.stop();
    ${meanwhile};
    replica = await start();
    await retry(() => replica.readBarrier());
    await replica.stop();
    console.log(restored[0].key.toString(), restored[0].value.toString());`;
  return Program.node(['--input-type=module', '--eval', script]).ended;
}

it('gives a state machine the rows of Postgres as Buffers', { tags: ['postgres'] }, async () => {
  const store = { storage: 'postgres', databaseUrl: await createDatabase() };
  expect(await restart(store, '')).toEqual({ code: 0, stdout: 'k v\n', stderr: '' });
});

it("ignores the stubs that its host's test puts on Node's modules", async () => {
  const stubs = `fs.existsSync = () => true; crypto.randomUUID = () => 'id-1'`;
  const ended = await restart({ storage: 'embedded', dataDir: scratchDirectory() }, stubs);
  expect(ended).toMatchObject({ code: 0, stderr: '' });
});
