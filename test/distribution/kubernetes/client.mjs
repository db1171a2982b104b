// An application in the cluster: holds one lock and writes without pause. It prints a line for each event that a test may look for.
import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '../../../apps/sdk/src/index.js';

const say = (line) => process.stdout.write(`${line}\n`);
process.once('SIGTERM', () => process.exit(0));

const latchkey = await connect({
  endpoints: process.env.ENDPOINTS.split(','),
  token: process.env.TOKEN,
  ...(process.env.ENDPOINTS.startsWith('https:') && { tls: { ca: readFileSync('/tls/ca.crt') } }),
});
const lock = await latchkey.lock('held').acquire();
lock.signal.addEventListener('abort', () => say(`FAILED lock: ${lock.signal.reason}`));
for (let count = 1; ; count += 1) {
  await latchkey.kv.put('count', String(count)).then(
    () => say(`wrote ${count} holding ${lock.fencingToken}`),
    (error) => say(`FAILED write ${count}: ${error.code} ${error.message}`),
  );
  await delay(200);
}
