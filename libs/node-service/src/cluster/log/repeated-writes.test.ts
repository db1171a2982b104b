import { BEHAVIOURS, encodeCommandBatch, type Behaviour, type Command } from '@latchkey/state-machine';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { grant, lease, put, revoke } from '../../../../state-machine/src/test-support/commands.js';
import { TestMachine } from '../../../../state-machine/src/test-support/test-machine.js';
import { repeatedWrites } from './repeated-writes.js';

const VALUE = 'v'.repeat(2_000);
const CREDENTIAL = 't:orders';

/** Each request writes a key of its own, and may do so only once. */
function batch(session: number, sequences: readonly number[], behaviour?: Behaviour): Uint8Array {
  const commands = sequences.map((each) => put(`orders/${session}/${each}`, VALUE, { expected: 0 }));
  const origin = { type: 'session', leaseId: lease(session), acknowledgedThrough: 0, sequences } as const;
  return encodeCommandBatch({ origin: { ...origin, credential: CREDENTIAL }, commands }, behaviour);
}

const issue = (name: string, reason: 'create' | 'enable'): Command => ({
  type: 'authIssue',
  reason,
  credential: `t:${name}`,
  identity: name,
  roles: [name],
  ttlMs: 0,
  node: '',
  force: false,
});

/** Has two sessions of an identity that may use only the keys below `orders/`. */
function started() {
  const machine = new TestMachine();
  const grants = (['read', 'write'] as const).map(
    (permission) => ({ permission, resource: 'key', name: 'orders/' }) as const,
  );
  machine.run({ type: 'authRole', step: 'create', name: 'orders', grants, force: false }, issue('orders', 'create'));
  machine.run(issue('admin', 'enable'));
  const run = (...commands: Command[]) => machine.apply({ type: 'none', credential: CREDENTIAL }, commands);
  run(grant(1), grant(2));
  const { state } = machine;
  const apply = (command: Uint8Array) =>
    state.apply({ index: state.lastApplied + 1, term: 1, proposedAtMs: 0, command }).outcomes;
  return { state, run, apply, shorten: repeatedWrites(state) };
}

describe('a write that a session sends again', () => {
  const sending = fc.record({
    session: fc.integer({ min: 1, max: 2 }),
    sequences: fc.uniqueArray(fc.integer({ min: 1, max: 6 }), { minLength: 1, maxLength: 4 }),
    appliesAll: fc.boolean(),
  });

  it('has its value in the log once, and the outcome that a whole copy would have', async () => {
    const property = fc.property(fc.array(sending, { minLength: 2, maxLength: 12 }), (sendings) => {
      const [short, whole] = [started(), started()];
      const unapplied: { readonly logged: Uint8Array; readonly sent: Uint8Array }[] = [];
      const applyAll = (): void => {
        for (const { logged, sent } of unapplied.splice(0)) expect(short.apply(logged)).toEqual(whole.apply(sent));
      };
      let valueCount = 0;
      for (const { session, sequences, appliesAll } of sendings) {
        const sent = batch(session, sequences);
        const earlier = unapplied.map((each) => each.logged);
        const logged = short.shorten(sent, earlier) ?? sent;
        valueCount += Math.floor(logged.byteLength / VALUE.length);
        unapplied.push({ logged, sent });
        if (appliesAll) applyAll();
      }
      applyAll();
      const requests = new Set(sendings.flatMap(({ session, sequences }) => sequences.map((id) => `${session}/${id}`)));
      expect([valueCount, short.state.keyCount]).toEqual([requests.size, requests.size]);
      expect(short.state.stateHash).toBe(whole.state.stateHash);
    });
    await fc.assert(property, { seed: 106, numRuns: 200 });
  });

  it('can be sent once more if the session does not remember its first copy', () => {
    const { apply, shorten, state } = started();
    const standIn = shorten(batch(1, [1]), [batch(1, [1])]) ?? expect.fail('not shortened');
    expect(apply(standIn)).toMatchObject([{ type: 'refused', code: 'SCHEMA_CHANGED' }]);
    expect(shorten(batch(1, [1]), [])).toBeNull();
    expect(apply(batch(1, [1]))).toMatchObject([{ type: 'put' }]);
    expect(state.keyCount).toBe(1);
  });

  it('is refused like a whole copy if its session has ended meanwhile', () => {
    const [short, whole] = [started(), started()];
    for (const { apply } of [short, whole]) apply(batch(1, [1]));
    const standIn = short.shorten(batch(1, [1]), []) ?? expect.fail('not shortened');
    for (const { run } of [short, whole]) run(revoke(1));
    expect(short.apply(standIn)).toEqual(whole.apply(batch(1, [1])));
  });

  it('stays whole while a member may not know the stand-in, and if it cannot be decoded', () => {
    const { shorten } = started();
    const old = batch(1, [1], BEHAVIOURS.base);
    const cut = batch(1, [1]).subarray(0, VALUE.length);
    expect([shorten(old, [old]), shorten(cut, [cut]), shorten(batch(1, [1]), [cut])]).toEqual([null, null, null]);
  });
});
