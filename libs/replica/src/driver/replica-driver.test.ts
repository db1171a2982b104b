import { logIndex, readId, term, type ReadId } from '@latchkey/raft';
import { describe, expect, it } from 'vitest';
import { SHARE_MS } from '@latchkey/scheduler';
import { ENTRY_COST_MS } from '../apply/apply-job.js';
import { textCommand } from '../test-support/recording-state-machine.js';
import {
  commandEntry,
  N1,
  N2,
  noop,
  persistEffect,
  READ_TIMEOUT_MS,
  ScriptedReplica,
  startedReplica,
  voteEffect,
  watch,
} from '../test-support/scripted-replica.js';

/** A node that runs looks all the time whose its store is. */
const CLAIM_CHECK_TIMERS = 1;
const HEARTBEAT = { type: 'raft', message: { type: 'voteResponse', term: term(1), voteGranted: true } } as const;

describe('persist before send', () => {
  it('holds a vote back while the disk writes, and lets appends of a leader pass', async () => {
    const node = await startedReplica();
    node.store.stall();
    await node.effects(persistEffect(1, noop(1)), voteEffect(1), voteEffect(null, 7));
    expect(node.sentOf('raft').map(({ message }) => message.term)).toEqual([7]);
    node.store.release();
    await node.clock.settle();
    expect(node.sentOf('raft').map(({ message }) => message.term)).toEqual([7, 1]);
    expect(node.core.inputsOf('persisted')).toEqual([{ type: 'persisted', persistId: 1 }]);
  });

  it('writes what gathers during a write in one batch', async () => {
    const node = await startedReplica();
    node.store.stall();
    await node.effects(persistEffect(1, noop(1)));
    await node.effects(persistEffect(2, noop(2)));
    await node.effects(persistEffect(3, noop(3)));
    node.store.release();
    await node.clock.settle();
    expect(node.store.writtenBatches.map(({ entries }) => entries.length)).toEqual([1, 2]);
    expect(node.core.inputsOf('persisted').map(({ persistId }) => persistId)).toEqual([1, 3]);
  });
});

describe('turns', () => {
  it('answer messages between the slices of a long replay', async () => {
    const node = await startedReplica();
    const entries = Array.from({ length: 3 * (SHARE_MS / ENTRY_COST_MS) }, (_, position) => noop(position + 1));
    node.core.onNext('message', [{ type: 'apply', entries }]);
    node.core.onNext('message', [voteEffect(null)]);
    const appliedWhenAnswered: number[] = [];
    const send = node.transport.send.bind(node.transport);
    node.transport.send = (to, message) => {
      appliedWhenAnswered.push(node.machine.lastIndex);
      send(to, message);
    };
    node.transport.handlers?.onMessage(N2, HEARTBEAT);
    node.clock.defer(() => node.transport.handlers?.onMessage(N2, HEARTBEAT));
    await node.clock.settle();
    // One slice starts at once, and the next is the share of its lane.
    expect(appliedWhenAnswered).toEqual([(2 * SHARE_MS) / ENTRY_COST_MS]);
    expect(node.machine.lastIndex).toBe(entries.length);
    expect(node.core.inputsOf('applied').map(({ index }) => index)).toEqual(
      [1, 2, 3].map((slice) => slice * (SHARE_MS / ENTRY_COST_MS)),
    );
  });

  it('give each thing away before the next, the one with the longest way first: peers, disk, state machine', async () => {
    const node = await startedReplica();
    const events: string[] = [];
    node.transport.onFlush = () => events.push(`${node.sentOf('raft').length} sent`);
    const persist = node.store.persist.bind(node.store);
    node.store.persist = (batch) => {
      events.push('write begins');
      return persist(batch);
    };
    node.machine.advance = (index) => events.push(`entry ${index} is applied`);
    node.core.onNext('message', [{ type: 'apply', entries: [noop(1)] }, persistEffect(1, noop(2)), voteEffect(null)]);
    node.transport.handlers?.onMessage(N2, HEARTBEAT);
    await node.clock.settle();
    expect(events.slice(0, 3)).toEqual(['1 sent', 'write begins', 'entry 1 is applied']);
  });

  it('tidy up when who waited for an entry has been answered', async () => {
    const node = await startedReplica();
    await node.roleChanged('leader', 2, N1);
    const proposal = watch(node.replica.propose(textCommand('put')));
    await node.clock.settle();
    const statesWhenTidied: string[] = [];
    node.machine.tidy = () => statesWhenTidied.push(proposal.state);
    const [envelope] = node.core.inputsOf('propose').flatMap(({ proposals }) => proposals.map(({ data }) => data));
    await node.effects({ type: 'apply', entries: [commandEntry(1, envelope ?? textCommand(''), 2)] });
    expect(statesWhenTidied).toEqual(['resolved {"index":1,"text":"put"}']);
  });

  it('tick the core when its deadline has come, and arm no second timer while it moves away', async () => {
    const node = await startedReplica();
    node.core.deadlineMs = 50;
    await node.effects();
    for (const later of [60, 70, 80]) {
      node.core.deadlineMs = later;
      await node.effects();
    }
    expect(node.clock.armedTimerCount).toBe(CLAIM_CHECK_TIMERS + 1);
    await node.clock.advance(79);
    expect(node.core.inputsOf('tick')).toEqual([]);
    node.core.onAny((input) => {
      if (input.type === 'tick') node.core.deadlineMs = Infinity;
      return [];
    });
    await node.clock.advance(5);
    expect(node.core.inputsOf('tick')).toHaveLength(1);
  });

  it('handle waiting messages before the election timeout that passed meanwhile', async () => {
    const node = await startedReplica();
    node.core.onAny((input) => {
      if (input.type === 'message') node.core.deadlineMs = 200;
      return [];
    });
    // Armed first, so it runs first at that moment: the message waits for its turn together with the timeout.
    node.clock.setTimer(50, () => node.transport.handlers?.onMessage(N2, HEARTBEAT));
    node.core.deadlineMs = 50;
    node.transport.handlers?.onPeerUp(N2);
    await node.clock.advance(60);
    expect(node.core.inputsOf('tick')).toEqual([]);
  });
});

describe('leadership', () => {
  it('is ready when an entry of the own term is applied, once', async () => {
    const node = await startedReplica();
    await node.roleChanged('leader', 3, N1);
    await node.effects({ type: 'apply', entries: [noop(1, 2)] });
    expect(node.readyTerms).toEqual([]);
    await node.effects({ type: 'apply', entries: [noop(2, 3)] });
    await node.effects({ type: 'apply', entries: [noop(3, 3)] });
    expect(node.readyTerms).toEqual([3]);
  });

  it('is confirmed by a read round that ends in the same term', async () => {
    const node = await startedReplica();
    const beforehand = watch(node.replica.confirmLeadership());
    await node.roleChanged('leader', 3, N1);
    const confirmed = watch(node.replica.confirmLeadership());
    await node.clock.settle();
    await node.effects({ type: 'completeRead', readId: lastReadIdOf(node), readIndex: logIndex(5) });
    const deposed = watch(node.replica.confirmLeadership());
    await node.clock.settle();
    await node.roleChanged('follower', 4, N2);
    expect([beforehand.state, confirmed.state, deposed.state]).toEqual([
      'NO_LEADER safe',
      'resolved undefined',
      'NO_LEADER safe',
    ]);
  });
});

describe('read barrier', () => {
  it('waits until the read index is applied here', async () => {
    const node = await startedReplica();
    const read = watch(node.replica.readBarrier());
    await node.clock.settle();
    await node.effects({ type: 'completeRead', readId: lastReadIdOf(node), readIndex: logIndex(2) });
    await node.effects({ type: 'apply', entries: [noop(1)] });
    expect(read.state).toBe('pending');
    await node.effects({ type: 'apply', entries: [noop(2)] });
    expect(read.state).toBe('resolved 2');
  });

  it('tries again with fresh ids until its time is over', async () => {
    const node = await startedReplica();
    node.core.onAny((input) => (input.type === 'read' ? [{ type: 'failRead', readId: input.readId }] : []));
    const read = watch(node.replica.readBarrier());
    await node.clock.advance(READ_TIMEOUT_MS + 1);
    expect(read.state).toBe('NO_LEADER safe');
    const ids = node.core.inputsOf('read').map(({ readId }) => readId);
    expect(ids.length).toBeGreaterThan(3);
    expect(new Set(ids).size).toBe(ids.length);
    expect(node.clock.armedTimerCount).toBeLessThanOrEqual(CLAIM_CHECK_TIMERS + 1);
  });
});

describe('reads of a process that was restarted', () => {
  it('have ids that no earlier process used: a late answer to that one completes none of them (FAILURE-MODES 22)', async () => {
    const ids: number[] = [];
    for (const incarnation of [1, 2, 3]) {
      const node = new ScriptedReplica({ incarnation });
      await node.start();
      void node.replica.readBarrier().catch(() => undefined);
      await node.clock.settle();
      ids.push(lastReadIdOf(node));
    }
    expect(new Set(ids).size).toBe(ids.length);
  });
});

describe('waiting for an index', () => {
  it('resolves once it is applied, and is unknown when it is not in time', async () => {
    const node = await startedReplica();
    const served = watch(node.replica.waitForApplied(logIndex(1), 100));
    const late = watch(node.replica.waitForApplied(logIndex(9), 100));
    await node.effects({ type: 'apply', entries: [noop(1)] });
    await node.clock.advance(101);
    expect([served.state, late.state]).toEqual(['resolved undefined', 'OUTCOME_UNKNOWN onlyIfIdempotent']);
  });
});

describe('stopping', () => {
  it('settles everything, closes transport and store, leaves no timer, and can be repeated', async () => {
    const node = await startedReplica();
    const unsent = watch(node.replica.propose(textCommand('a')));
    const read = watch(node.replica.readBarrier());
    const waiting = watch(node.replica.waitForApplied(logIndex(5), 100));
    await node.clock.settle();
    await Promise.all([node.replica.stop(), node.replica.stop()]);
    const afterwards = watch(node.replica.propose(textCommand('b')));
    await node.clock.settle();
    expect([unsent.state, read.state, afterwards.state]).toEqual(Array(3).fill('SHUTTING_DOWN safe'));
    expect(waiting.state).toBe('SHUTTING_DOWN safe');
    expect(node.transport.isClosed).toBe(true);
    expect(node.clock.armedTimerCount).toBe(0);
    expect(node.replica.status().phase).toBe('stopped');
    await expect(node.store.load()).rejects.toThrow('closed');
  });

  it('before the start is harmless, and a start that it overtakes fails', async () => {
    const never = new ScriptedReplica();
    await never.replica.stop();
    await expect(never.replica.start()).rejects.toThrow('cannot start');
    const overtaken = new ScriptedReplica();
    const starting = overtaken.replica.start();
    const stopping = overtaken.replica.stop();
    await expect(starting).rejects.toMatchObject({ code: 'SHUTTING_DOWN' });
    await stopping;
    expect(overtaken.cores).toEqual([]);
  });

  it('does not wait for ever for a store that hangs', async () => {
    const node = await startedReplica();
    node.store.stall();
    await node.effects(persistEffect(1, noop(1)));
    const stopping = watch(node.replica.stop());
    await node.clock.advance(1_000);
    expect(stopping.state).toBe('pending');
    await node.clock.advance(10_000);
    expect(stopping.state).toBe('resolved undefined');
  });
});

/** The id of the attempt that the driver began last. */
function lastReadIdOf(node: ScriptedReplica): ReadId {
  return node.core.inputsOf('read').at(-1)?.readId ?? readId(0);
}
