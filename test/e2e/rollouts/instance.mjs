// One replica of a service. It prints every value that it is given to apply, and dies of a `max` above 1,000.
import { once } from 'node:events';
import { writeSync } from 'node:fs';
import { z } from 'zod';

const { sdkUrl, namespace, ...options } = JSON.parse(process.argv[2]);
const { connect } = await import(sdkUrl);
// It tells its health only after a line on stdin, so that the test decides when a bake may end.
const mayTellHealth = once(process.stdin, 'data');
process.stdin.on('end', () => process.exit(1));

const latchkey = await connect(options);
await latchkey.config(namespace).live('limits', {
  validate: z.object({ max: z.int().min(1) }),
  apply: ({ max }) => {
    writeSync(1, `${max}\n`);
    if (max > 1_000) process.kill(process.pid, 'SIGKILL');
  },
  health: () => mayTellHealth.then(() => true),
  hookTimeoutMs: 120_000,
});
writeSync(1, 'ready\n');
