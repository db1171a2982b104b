// A service with default settings. It holds one lock, counts in a key, and prints what happens to both.
import { readFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';

const [sdk, name] = process.argv.slice(2);
const { LATCHKEY_ENDPOINTS, LATCHKEY_TOKEN, LATCHKEY_CA } = process.env;
const { connect } = await import(sdk);
const client = await connect({
  endpoints: LATCHKEY_ENDPOINTS.split(','),
  token: LATCHKEY_TOKEN,
  tls: { ca: readFileSync(LATCHKEY_CA, 'utf8') },
});
const { signal } = await client.lock(`orders/${name}`).acquire();
signal.addEventListener('abort', () => console.log(`violation: lost the lock: ${signal.reason}`));

for (let count = 1, acknowledged = 0; ; count += 1) {
  try {
    const found = (await client.kv.get(`orders/${name}`))?.modRevision ?? 0;
    if (found < acknowledged) console.log(`violation: read revision ${found} after ${acknowledged}`);
    ({ revision: acknowledged } = await client.kv.put(`orders/${name}`, String(count)));
    console.log(`wrote ${acknowledged}`);
  } catch (error) {
    console.log(`failed: ${String(error)}`);
  }
  await setTimeout(200);
}
