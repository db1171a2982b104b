// Clients with default settings move one value of 512 KiB at a time, and print what happens to it and to their locks.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';

const PAUSE_MS = 3_000;
const DEFAULT_TTL_MS = 10_000;
const { LATCHKEY_ENDPOINTS, LATCHKEY_TOKEN, LATCHKEY_CA } = process.env;
const { connect } = await import(process.argv[2]);
const endpoints = LATCHKEY_ENDPOINTS.split(',');
const tls = LATCHKEY_CA === undefined ? {} : { tls: { ca: readFileSync(LATCHKEY_CA, 'utf8') } };
const open = (at) => connect({ endpoints: at, token: LATCHKEY_TOKEN, ...tls });
const value = randomBytes(512 * 1024);

async function holding(name, at) {
  const client = await open(at);
  const { signal } = await client.lock(name).acquire();
  signal.addEventListener('abort', () => console.log(`violation: ${name} lost its lock: ${signal.reason}`));
  return client;
}

/** A follower would forward the value, which then crosses one link more. */
async function atFollower(leaderId) {
  for (;;) {
    const client = await open(endpoints);
    // status() would start the heartbeat, which must be left to the first write.
    if (endpoints.length === 1 || !client.core.endpoint.includes(`//${leaderId}.`)) return client;
    await client.close();
  }
}

async function step(name, call) {
  // The test says when the next value may go.
  console.log(`waiting for ${name}`);
  await once(process.stdin, 'data');
  await setTimeout(PAUSE_MS);
  const startMs = performance.now();
  const outcome = await call().then(
    () => 'done',
    (error) => `violation: ${String(error)}`,
  );
  console.log(`${name} after ${Math.round(performance.now() - startMs)} ms: ${outcome}`);
}

const holder = await holding('the holder', endpoints);
const bystander = await holding('a bystander', endpoints);
for (const endpoint of endpoints) await holding(`a client of ${endpoint}`, [endpoint]);
const newcomer = await atFollower((await holder.status()).node.leaderId);
console.log('connected');
// The test now narrows the links.
await once(process.stdin, 'data');
// Its calls wait behind the value, and may time out.
setInterval(() => bystander.kv.put('small', 'value').catch(() => undefined), 1_000);
setInterval(() => holder.kv.get('small').catch(() => undefined), 1_000);

await step("a client's first write", () => newcomer.kv.put('first', value));
await step('a write under a lock', () => holder.kv.put('second', value));
await step('a read under a lock', async () => {
  if (!value.equals((await holder.kv.get('second')).value)) throw new Error('the value differs');
});
await setTimeout(DEFAULT_TTL_MS);
process.exit(0);
