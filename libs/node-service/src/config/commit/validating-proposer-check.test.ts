import { setImmediate as nextTurn } from 'node:timers/promises';
import { needsOfCommand, type Command, type CommandOrigin, type Outcome } from '@latchkey/state-machine';
import { describe, expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { del, grant, lease, put, txn } from '../../../../state-machine/src/test-support/commands.js';
import type { Proposer } from '../../cluster/log/proposer.js';
import { LocalLog, NO_LEADER } from '../../leases/lessor/test-support/local-log.js';
import { errorOf } from '../../test-support/lone-node.js';
import { wireError, type ExplainedRefusal, type WireError } from '../../wire/wire-error.js';
import { changeCommandOf } from '../settings/config-command.js';
import { SessionOrder } from './session-order.js';
import { ValidatingProposer } from './validating-proposer.js';

type Parts = ConstructorParameters<typeof ValidatingProposer>[0];

const KEY = 'config/app/a';
const REFUSAL = wireError('STRICT_REFUSED', 'a reader rejects it');
const WITHHELD = wireError('INVALID_ARGUMENT', 'it concerns a secret');
const SESSION: CommandOrigin = { type: 'session', leaseId: lease(1), acknowledgedThrough: 0, sequences: [1] };
const set = (key: string, force = false) =>
  changeCommandOf({ namespace: 'app', changes: [{ key, value: Buffer.from('1') }], force });

/** The check of writes refuses the commands in `refused`, and the secrets withhold those in `withheld`. */
function world({ refused = [], withheld = [] }: { refused?: Command[]; withheld?: Command[] } = {}) {
  const log = new LocalLog();
  log.apply([grant(1), put(KEY, '0')]);
  const propose = vi.fn<Proposer['propose']>((commands, origin) => log.propose(commands, origin));
  const check = vi.fn((lists: readonly unknown[]): object[] => lists.map(() => ({ verdict: null })));
  const refusals = vi.fn((commands: readonly (Command | null)[]): (WireError | null)[] =>
    commands.map((each) => (each !== null && refused.includes(each) ? REFUSAL : null)),
  );
  const [ended, auditForce] = [vi.fn(), vi.fn<Parts['auditForce']>()];
  // The fakes have only the members that the validating proposer calls.
  const proposer = new ValidatingProposer({
    proposer: { propose },
    reader: log.machine,
    readBarrier: async () => undefined,
    checker: { check },
    secrets: { prepare: (commands: Command[]) => commands.map((each) => (withheld.includes(each) ? WITHHELD : each)) },
    order: new SessionOrder(new VirtualClock()),
    writeCheck: { refusals },
    concurrent: { optionsOf: () => ({}), ended },
    auditForce,
  } as unknown as Parts);
  const codesOf = async (commands: readonly Command[], origin?: CommandOrigin) =>
    (await proposer.propose(commands, origin)).outcomes.map((outcome) =>
      outcome.type === 'refused' ? (outcome as ExplainedRefusal).error?.code : 'ok',
    );
  return { log, proposer, propose, check, refusals, ended, auditForce, codesOf };
}

describe('a write that the check refuses', () => {
  it.each<[string, Command]>([
    ['change', set('a')],
    ['put', put(KEY, '1')],
    ['deletion', del(KEY)],
    ['promotion', { type: 'rolloutEnd', prefix: 'config/app/', id: 1, promotes: true, comment: '' }],
    ['transaction that only deletes', txn([], [del(KEY)])],
  ])('is not stored by a %s, whose stand-in needs the same permissions', async (_name, write) => {
    const { log, codesOf } = world({ refused: [write] });
    const { revision } = log.machine;
    expect([await codesOf([write], SESSION), log.machine.revision]).toEqual([['STRICT_REFUSED'], revision]);
    expect(log.proposed.flatMap(needsOfCommand)).toEqual(needsOfCommand(write));
  });

  it('is replaced by an empty change if it cannot carry a verdict', async () => {
    const write = put('plain', '1');
    const { log, codesOf } = world({ refused: [write] });
    expect(await codesOf([write, set('b')])).toEqual(['STRICT_REFUSED', 'ok']);
    expect(log.proposed[0]).toMatchObject({ verdict: 'invalid', command: { writes: [] } });
  });

  it('is not proposed if it is alone and cannot be a repeat', async () => {
    const write = set('a');
    const { log, codesOf } = world({ refused: [write] });
    expect([await errorOf(codesOf([write])), log.proposed]).toEqual([REFUSAL.body, []]);
  });

  it('leaves the rest of its batch as it is', async () => {
    const [first, plain, withheld] = [set('a'), put('plain', '1'), set('c')];
    const { codesOf } = world({ refused: [first, plain], withheld: [withheld] });
    const codes = await codesOf([first, set('b'), withheld, plain]);
    expect(codes).toEqual(['STRICT_REFUSED', 'ok', 'INVALID_ARGUMENT', 'STRICT_REFUSED']);
  });

  it('gets the outcome of an earlier attempt that was stored', async () => {
    const repeat = set('a');
    const { codesOf } = world({ refused: [repeat] });
    expect([await codesOf([set('a')], SESSION), await codesOf([repeat], SESSION)]).toEqual([['ok'], ['ok']]);
  });
});

describe('the check of writes', () => {
  it('is not shown a write that is withheld or breaks its schema', async () => {
    const [withheld, invalid, valid] = [set('a'), set('b'), set('c')];
    const { check, refusals, codesOf } = world({ withheld: [withheld] });
    check.mockReturnValue([
      { verdict: null },
      { verdict: 'invalid', error: () => WITHHELD.body },
      { verdict: 'valid' },
    ]);
    await codesOf([withheld, invalid, valid]);
    expect(refusals.mock.lastCall?.[0]).toEqual([null, null, valid]);
  });

  it('is repeated for an outdated write before later writes of the session are proposed', async () => {
    const { log, propose, ended, refusals, codesOf } = world();
    const [first, second, third] = [set('a'), set('b'), set('c')];
    const slow = Promise.withResolvers<null[]>();
    refusals.mockImplementation(([each]) => Object(each === second ? slow.promise : [null]));
    propose.mockRejectedValueOnce(NO_LEADER);
    ended.mockReturnValueOnce(true);
    const codes = [first, second, third].map((each, at) => codesOf([each], { ...SESSION, sequences: [at + 1] }));
    await nextTurn();
    expect(log.proposed).toEqual([first]);
    slow.resolve([null]);
    await Promise.all(codes);
    expect(log.proposed).toEqual([first, second, third]);
  });

  it('delays later writes of the session, but not their own checks', async () => {
    const { log, refusals, codesOf } = world();
    const [first, plain, last] = [set('a'), put('plain', '1'), set('b')];
    const slow = Promise.withResolvers<null[]>();
    refusals.mockReturnValueOnce(Object(slow.promise));
    const codes = [first, plain, last].map((each, at) => codesOf([each], { ...SESSION, sequences: [at + 1] }));
    await nextTurn();
    expect([refusals.mock.calls.length, log.proposed]).toEqual([2, []]);
    slow.resolve([null]);
    await Promise.all(codes);
    expect(log.proposed).toEqual([first, plain, last]);
  });

  it('is told of the end of a proposal, even of one that fails', async () => {
    const { propose, ended, codesOf } = world();
    const commands = [set('a')];
    await codesOf(commands);
    propose.mockRejectedValue(NO_LEADER);
    await expect(codesOf(commands)).rejects.toBe(NO_LEADER);
    expect(ended.mock.calls).toEqual([[commands], [commands, NO_LEADER]]);
  });

  it('is repeated if the leader has changed since, but not for ever', async () => {
    const { propose, refusals, ended, codesOf } = world();
    propose.mockRejectedValue(NO_LEADER);
    ended.mockReturnValue(true);
    await expect(codesOf([set('a')])).rejects.toBe(NO_LEADER);
    expect(refusals).toHaveBeenCalledTimes(8);
  });
});

it('replaces a withheld deletion by a stand-in that names its key', async () => {
  const deletion = del(KEY);
  const { log, codesOf } = world({ withheld: [deletion] });
  expect(await codesOf([deletion], SESSION)).toEqual(['INVALID_ARGUMENT']);
  expect(log.proposed.flatMap(needsOfCommand)).toMatchObject([{ permission: 'write', range: { start: KEY } }]);
});

describe('the audit of force', () => {
  const CHANGED = { type: 'configChanged', revision: 7, count: 1 };
  const STARTED = { type: 'rolloutChanged', revision: 7, id: 3 };

  it.each<[what: string, fields: object, outcome: object, written: string[]]>([
    ['a change', {}, CHANGED, ['revision 7']],
    ['a roll-out', { type: 'rolloutStart' }, STARTED, ['roll-out 3']],
    ['a checked change', { type: 'checkStart', isPlan: false }, STARTED, ['roll-out 3']],
    ['a change that needs no check', { check: 'needless' }, CHANGED, []],
    ['a change that alters nothing', {}, { ...CHANGED, count: 0 }, []],
    ['a refused change', {}, { type: 'refused', code: 'QUOTA_EXCEEDED' }, []],
    ['a roll-out that has not started', { type: 'rolloutStart' }, { ...STARTED, id: 0 }, []],
    ['a plan', { type: 'checkStart', isPlan: true }, STARTED, []],
    ['the plan of a sync', { type: 'syncPlan' }, STARTED, []],
  ])('records only what was written: %s', async (_what, fields, outcome, written) => {
    const { log, propose, auditForce, codesOf } = world();
    const command = { ...set('a', true), ...fields };
    propose.mockResolvedValue({ ...(await log.propose([put('plain', '')])), outcomes: [outcome as Outcome] });
    await codesOf([command], SESSION);
    expect(auditForce.mock.calls).toEqual(written.map((each) => [command, SESSION, each]));
  });
});

it('passes on a proposal without commands unchecked', async () => {
  const { propose, refusals, codesOf } = world();
  propose.mockRejectedValue(NO_LEADER);
  await expect(codesOf([])).rejects.toBe(NO_LEADER);
  expect(refusals).not.toHaveBeenCalled();
});

it.each([true, false])('checks a write only after the earlier ones that it depends on: %s', async (isDependent) => {
  const { proposer, refusals } = world();
  const earlier = Promise.withResolvers<void>();
  const result = proposer.propose([set('a')], SESSION, undefined, () => (isDependent ? earlier.promise : null));
  await nextTurn();
  expect(refusals).toHaveBeenCalledTimes(isDependent ? 0 : 1);
  earlier.resolve();
  expect(await result).toMatchObject({ outcomes: [{ type: 'configChanged' }] });
});
