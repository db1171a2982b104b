// A client process. The resident works for the whole run; a visitor works briefly, then closes or dies by SIGKILL.
// A cron replica ends in one of these ways during a run.
import { connect } from '@latchkey/sdk';
import { contender, joinServices, lead, workForever } from './client-work.js';
import { runReplica } from './cron/replica.js';
import { rest, Tally } from './tally.js';

export type ClientRole = 'resident' | 'closed visitor' | 'killed visitor' | 'cron replica';

const REPORT_MS = 1_000;
const VISIT_ROUNDS = 6;

// Only `ClientProcesses` starts this program, always with a role.
const [role, out, ...endpoints] = process.argv.slice(2) as [ClientRole, string, ...string[]];
const tally = new Tally();
const report = (): Promise<unknown> => new Promise((resolve) => process.send?.(tally.take(), resolve));
setInterval(() => void report(), REPORT_MS);
process.on('disconnect', () => process.exit(1));

async function visit(): Promise<void> {
  const client = await connect({ endpoints, clientName: role });
  const leave = await joinServices(client, tally);
  await client.kv.watch({ prefix: 'keys/' }).opened;
  await lead(client, 0);
  const contend = contender(client, tally);
  for (let round = 0; round < VISIT_ROUNDS; round += 1) await Promise.all([contend(), rest(REPORT_MS)]);
  if (role === 'killed visitor') return void (await client.lock(`abandoned/${process.pid}`).acquire());
  await leave();
  await client.close();
}

if (role === 'resident') {
  const client = await connect({ endpoints, clientName: role, requestTimeoutMs: 30_000 });
  await joinServices(client, tally);
  await workForever(client, endpoints, tally);
} else {
  await (role === 'cron replica' ? runReplica(endpoints, out) : visit()).then(
    () => tally.succeeded(role),
    (error: unknown) => tally.failed(role, error),
  );
  await report();
  if (role === 'killed visitor') process.kill(process.pid, 'SIGKILL');
  process.exit(0);
}
