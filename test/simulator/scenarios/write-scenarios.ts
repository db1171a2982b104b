import type { ClientRequest, WireComparison, WireOperation } from '@latchkey/contracts';
import { bytesOf } from '../clients/text-bytes.js';
import { isRefusal, WrongResult, type ScenarioRun } from './scenario-run.js';

const PAIR = { prefix: 'pair/', first: 'pair/a', second: 'pair/b' };

/** A transaction takes the branch that its comparison selects, writes in one revision and reads its own writes. */
export async function transact(run: ScenarioRun): Promise<void> {
  const { state, random } = run;
  const value = bytesOf(run.name);
  const version = (await run.call({ op: 'get', key: PAIR.first })).record?.version ?? 0;
  const operand = version + (random.chance(0.3) ? 1 : 0);
  const comparison: WireComparison = { range: { key: PAIR.first }, target: 'version', result: 'equal', operand };
  const read: WireOperation = { op: 'range', range: { prefix: PAIR.prefix } };
  const nested: WireOperation = {
    op: 'txn',
    compare: [],
    success: [{ op: 'put', key: PAIR.second, value }],
    failure: [],
  };
  const success: WireOperation[] = [{ op: 'put', key: PAIR.first, value }, nested, read];
  const { revision, succeeded, responses } = await run.call({
    op: 'txn',
    compare: [comparison],
    success,
    failure: [read],
  });
  const compared = state.get(PAIR.first, succeeded ? revision - 1 : revision);
  run.checkEqual('succeeded', succeeded, (compared?.version ?? 0) === operand);
  const [last, records] = [responses.at(-1), state.range(PAIR.prefix, revision)];
  run.checkEqual('range in a transaction', last?.op === 'range' ? last.records : last, records);
  if (!succeeded) return;
  const written = records.map((record) => [record.modRevision, record.value]);
  run.checkEqual('written', written, [
    [revision, value],
    [revision, value],
  ]);
}

/** A write repeated under one key takes effect once and has one result; the key cannot be used for another write. */
export async function repeatWrite(run: ScenarioRun): Promise<void> {
  const key = `once/${run.name}`;
  const put = { op: 'put', key, value: bytesOf(run.name), previous: true } as const;
  const request: ClientRequest = run.random.chance(0.5) ? put : { op: 'txn', compare: [], success: [put], failure: [] };
  const results = await run.repeat(request, run.name);
  for (const result of results) run.checkEqual('repeated result', result, results[0]);
  run.checkEqual(
    'revisions written',
    run.state.history(key).map(({ revision }) => revision),
    [results[0]?.revision],
  );
  const deletion = { op: 'delete', range: { key }, previous: true } as const;
  const reused = await run.wire.sendWithKey(deletion, run.name);
  if (!isRefusal(reused, 'IDEMPOTENCY_KEY_REUSED')) {
    run.resultOf(deletion, reused);
    throw new WrongResult('an idempotency key was accepted for a different write');
  }
  const record = run.state.get(key);
  const { deleted, previous, revision } = await run.call(deletion);
  run.checkEqual('delete', [deleted, previous, run.state.get(key, revision)], [1, [record], null]);
}

/** A lease owns its keys and its instance, and is listed until it is revoked. */
export async function useLease(run: ScenarioRun): Promise<void> {
  const { state } = run;
  const { leaseTtlMs } = run.world.plan;
  const [id, key] = [await run.lease(), `leased/${run.name}`];
  await run.call({ op: 'put', key, value: bytesOf(run.name), lease: id });
  const renewed = await run.call({ op: 'leaseKeepAlive', id });
  const info = await run.call({ op: 'leaseInfo', id });
  run.checkEqual('keys of the lease', info.keys, [key]);
  for (const { ttlMs, remainingMs } of [renewed, info]) {
    run.check(ttlMs === leaseTtlMs && remainingMs >= 0 && remainingMs <= ttlMs, `${remainingMs} of ${ttlMs} ms remain`);
  }
  const listed = async (): Promise<unknown> =>
    (await run.call({ op: 'leaseList' })).leases.filter((lease) => lease.id === id).map(({ ttlMs }) => ttlMs);
  const before = await listed();
  if (state.leases.has(id)) run.checkEqual('listed lease', before, [leaseTtlMs]);
  const instance = { name: run.name, host: 'hôte', pid: 1, version: '0', labels: { zone: 'a' } };
  const instances = async (): Promise<unknown> =>
    (await run.call({ op: 'instanceList' })).instances.filter(({ lease }) => lease === id);
  await run.call({ op: 'instanceRegister', lease: id, instance });
  const registered = await instances();
  if (state.leases.has(id)) run.checkEqual('listed instance', registered, [{ lease: id, ...instance }]);
  const { revision } = await run.call({ op: 'leaseRevoke', id });
  run.checkEqual('key of a revoked lease', state.get(key, revision), null);
  run.checkEqual('listed after revocation', await listed(), []);
  run.checkEqual('instance after revocation', await instances(), []);
  run.checkEqual('renewal after revocation', await run.attempt({ op: 'leaseKeepAlive', id }, 'LEASE_NOT_FOUND'), null);
}

/** A new watch gets the changes after it was opened, with their previous values, and none after `unwatch`. */
export async function watchKey(run: ScenarioRun): Promise<void> {
  const { state, wire } = run;
  const key = `watched/${run.name}`;
  const before = await run.call({ op: 'put', key, value: bytesOf('before') });
  const { watchId } = await run.call({ op: 'watch', range: { key }, previous: true });
  const during = await run.call({ op: 'put', key, value: bytesOf('during') });
  const events = (): unknown[] =>
    wire.watchMessages.flatMap(([, message]) => (message.type === 'events' ? message.events : []));
  // Events are distributed after responses, by a job that may linger for many turns of a slow node.
  for (let waits = 0; waits < 500 && events().length === 0; waits += 1) {
    await run.world.sleep(20);
    await run.call({ op: 'status' });
  }
  await run.call({ op: 'unwatch', watchId });
  await run.call({ op: 'delete', range: { key } });
  await run.call({ op: 'get', key });
  if (wire.watchMessages.some(([, message]) => message.type === 'ended')) return;
  run.checkEqual('events', events(), [
    { type: 'put', record: state.get(key, during.revision), previous: state.get(key, before.revision) },
  ]);
}
