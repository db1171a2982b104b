import { inProcessJobs, ValidatorCache } from '@latchkey/config/jobs';
import { schedulerOf } from '@latchkey/scheduler';
import { key, needsOfCommand, type Command, type CommandOrigin } from '@latchkey/state-machine';
import { describe, expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { grant, lease, put, text, txn } from '../../../../state-machine/src/test-support/commands.js';
import { SETTINGS } from '../../../../testing/src/test-node.js';
import type { Proposer } from '../../cluster/log/proposer.js';
import { LocalLog, NO_LEADER } from '../../leases/lessor/test-support/local-log.js';
import { AesGcmCipher } from '../../cluster/encryption/aes-gcm-cipher.js';
import { SecretSealer } from '../../cluster/encryption/secret-sealer.js';
import { SecretWrites } from '../secrets/secret-writes.js';
import { errorOf } from '../../test-support/lone-node.js';
import { wireError, type ExplainedRefusal } from '../../wire/wire-error.js';
import { changeCommandOf } from '../settings/config-command.js';
import { SchemaChecker } from './schema-checker.js';
import { SessionOrder } from './session-order.js';
import { ValidatingProposer } from './validating-proposer.js';

const APP = 'config/app/';
const set = (name: string, value: unknown, more: { ifRevision?: number; secret?: boolean } = {}) =>
  changeCommandOf({ namespace: 'app', changes: [{ key: name, value: Buffer.from(JSON.stringify(value)), ...more }] });
const session = (...sequences: number[]): CommandOrigin => ({
  type: 'session',
  leaseId: lease(1),
  acknowledgedThrough: 0,
  sequences,
});

function world(readBarrier = async (): Promise<unknown> => undefined) {
  const [clock, log] = [new VirtualClock(), new LocalLog()];
  const { machine: reader } = log;
  log.apply([{ type: 'clusterUpdate', version: 9, quotaBytes: 0 }, grant(1)]);
  const scheduler = schedulerOf(clock);
  const sealer = new SecretSealer(
    new AesGcmCipher(SETTINGS.encryptionKeys, { bytes: (count) => Buffer.alloc(count) }),
    'n1',
  );
  const propose = vi.fn<Proposer['propose']>((commands, origin) => log.propose(commands, origin));
  const isGated = ({ type }: Command): boolean => type === 'compact';
  const jobs = inProcessJobs(new ValidatorCache());
  const secrets = new SecretWrites(sealer, reader, scheduler);
  const proposer = new ValidatingProposer({
    // The fake has only the two members that the validating proposer calls.
    proposer: { propose, isGated } as unknown as Proposer,
    reader,
    readBarrier,
    checker: new SchemaChecker({ reader, sealer, jobs, scheduler }),
    secrets,
    order: new SessionOrder(clock),
    writeCheck: { refusals: () => [] },
    concurrent: { optionsOf: () => ({}), ended: () => false },
    auditForce: async () => undefined,
  });
  const limit = (maximum: number, prefix = 'max', more: object = {}): void => {
    const command = {
      type: 'configSchema',
      prefix: APP + prefix,
      schema: JSON.stringify({ maximum, ...more }),
    } as const;
    log.apply([{ ...command, step: 'announce', candidateRevision: 0 }]);
    log.apply([{ ...command, step: 'activate', candidateRevision: reader.configSchemas.revision }]);
  };
  /** Something happens between the validation of the next proposal and its place in the log. */
  const overtake = (happening: () => unknown): void =>
    void propose.mockImplementationOnce(async (commands, origin) => {
      happening();
      return log.propose(commands, origin);
    });
  const outcomesOf = async (commands: readonly Command[], origin?: CommandOrigin) => {
    const proposing = proposer.propose(commands, origin);
    await Promise.allSettled([proposing, clock.settle()]);
    return (await proposing).outcomes;
  };
  const codesOf = async (commands: readonly Command[], origin?: CommandOrigin) =>
    (await outcomesOf(commands, origin)).map((outcome) =>
      outcome.type === 'refused' ? ((outcome as ExplainedRefusal).error?.code ?? `plain ${outcome.code}`) : 'ok',
    );
  const valueOf = (name: string): string | null => {
    const record = reader.get(key(APP + name));
    return record && text(record.value);
  };
  return { clock, log, secrets, proposer, propose, jobs, limit, overtake, outcomesOf, codesOf, valueOf };
}

describe('a write under a schema', () => {
  it.each<[string, (value: number) => Command]>([
    ['change', (value) => set('max', value)],
    ['put', (value) => put(`${APP}max`, `${value}`)],
    ['transaction', (value) => txn([], [txn([], [put(`${APP}max`, `${value}`)])])],
  ])('is stored by a %s only if it is valid', async (_name, write) => {
    const { limit, propose, outcomesOf, valueOf } = world();
    limit(5);
    const outcomes = await outcomesOf([put('plain', '9'), write(5), write(6), set('free', 6)]);
    const error = { code: 'SCHEMA_VIOLATION', details: { violations: [{ key: 'max', rule: 'maximum' }] } };
    expect(outcomes).toMatchObject([{ type: 'put' }, { revision: 3 }, { error }, { count: 1 }]);
    expect([valueOf('max'), valueOf('free')]).toEqual(['5', '6']);
    expect(propose).toHaveBeenCalledOnce();
  });

  it('is refused for a field that the schema describes, also if the schema overtakes it', async () => {
    const { limit, overtake, codesOf } = world();
    overtake(() => limit(5, 'limits/'));
    expect(await codesOf([set('limits', { max: 6 })])).toEqual(['SCHEMA_VIOLATION']);
    const writes = [set('limits', { max: 5 }), set('limits-old', { max: 6 }), put(`${APP}limits`, ' {"a":{"b":6}}')];
    expect(await codesOf(writes)).toEqual(['ok', 'ok', 'SCHEMA_VIOLATION']);
  });

  it('can be rehearsed, which proposes nothing', async () => {
    const { limit, proposer, propose } = world();
    limit(5);
    const errors = await Promise.all([5, 6].map((value) => errorOf(proposer.rehearse(set('max', value)))));
    expect(errors).toMatchObject([null, { code: 'SCHEMA_VIOLATION' }]);
    expect(propose).not.toHaveBeenCalled();
  });

  it('is validated again if the schemas change before it is applied, and the rest of its batch is not repeated', async () => {
    const { log, limit, overtake, codesOf, valueOf } = world();
    overtake(() => limit(5));
    const commands = [put('plain', '1'), set('max', 6), set('free', 1), set('max', 5)];
    expect(await codesOf(commands, session(1, 2, 3, 4))).toEqual(['ok', 'SCHEMA_VIOLATION', 'ok', 'ok']);
    expect([valueOf('max'), log.machine.revision]).toEqual(['5', 4]);
    // The session knows each outcome under the number that it was sent with.
    await codesOf([set('max', 5)], session(4));
    expect(log.machine.revision).toBe(4);
  });

  it('keeps its place among the writes of its session when it is validated again', async () => {
    const { limit, overtake, codesOf } = world();
    overtake(() => limit(5));
    const commands = [put('early', '1'), set('max', 5), put('late', '1')];
    const origin = { ...session(2, 3, 4), follows: [1, 0, 3] };
    expect(await codesOf(commands, origin)).toEqual(['plain OUT_OF_TURN', 'ok', 'plain OUT_OF_TURN']);
  });

  it('is not refused by a schema that has been replaced meanwhile', async () => {
    const { limit, overtake, codesOf } = world();
    limit(5);
    overtake(() => limit(6));
    expect(await codesOf([set('max', 6)])).toEqual(['ok']);
  });

  it('is not stored with the verdict of a schema that was replaced during its validation', async () => {
    const { limit, jobs, codesOf } = world();
    limit(6, 'max', { description: 'Too long for the event loop. '.repeat(50) });
    const run = jobs.run.bind(jobs);
    vi.spyOn(jobs, 'run').mockImplementationOnce((job) => run(job).finally(() => limit(5)));
    expect(await codesOf([set('max', 6)])).toEqual(['SCHEMA_VIOLATION']);
  });

  it('is given up after eight attempts while the schemas keep changing', async () => {
    const { limit, overtake, codesOf, propose, valueOf } = world();
    for (let count = 0; count < 20; count += 1) overtake(() => limit(10 + count));
    expect(await codesOf([set('max', 1)])).toEqual(['plain SCHEMA_CHANGED']);
    expect([propose.mock.calls.length, valueOf('max')]).toEqual([8, null]);
  });

  it('keeps the outcomes of the others if its second attempt fails, but hides no bug', async () => {
    const { limit, overtake, codesOf, propose } = world();
    overtake(() => limit(5));
    propose.mockRejectedValueOnce(NO_LEADER);
    expect(await codesOf([set('free', 1), set('max', 1)])).toEqual(['ok', 'UNAVAILABLE']);
    overtake(() => limit(6));
    propose.mockRejectedValueOnce(new Error('a bug'));
    await expect(codesOf([set('max', 1)])).rejects.toThrow('a bug');
  });
});

describe('the writes of a session', () => {
  it('stay in order behind one whose validation takes a job, while those of others pass', async () => {
    const { clock, log, proposer, propose, limit } = world();
    limit(5, 'max', { description: 'Too long for the event loop. '.repeat(50) });
    const options = { canWait: () => true };
    void proposer.propose([set('max', 1)], session(1));
    void proposer.propose([set('free', 1)], session(2));
    void proposer.propose([put('plain', '1')], session(3), options);
    void proposer.propose([put('other', '1')], { ...session(1), leaseId: lease(2) } as CommandOrigin, options);
    void proposer.propose([put('other', '1')]);
    expect(propose.mock.calls.map((call) => call[2])).toEqual([options, undefined]);
    await clock.settle();
    const revisions = [`${APP}max`, `${APP}free`, 'plain'].map((each) => log.machine.get(key(each))?.modRevision);
    expect([revisions, propose.mock.lastCall?.[2]]).toEqual([[3, 4, 5], options]);
  });

  it('are proposed at once while none of them waits', async () => {
    const { proposer, propose, outcomesOf } = world();
    await outcomesOf([set('max', 1)], session(1));
    void proposer.propose([put('plain', '1')], session(2));
    expect(propose).toHaveBeenCalledTimes(2);
  });

  it('hold back no caller without a session', async () => {
    const { clock, proposer, propose, limit } = world();
    limit(5, 'max', { description: 'Too long for the event loop. '.repeat(50) });
    void proposer.propose([set('max', 1)]);
    void proposer.propose([set('free', 1)]);
    void proposer.propose([put('plain', '1')]);
    await clock.settle();
    expect(propose.mock.calls.map(([commands]) => commands[0]?.type)).toEqual(['put', 'configChange', 'schemaChecked']);
  });
});

describe('plain text in place of a secret', () => {
  async function withSecret() {
    const there = world();
    await there.codesOf([set('password', 'hidden', { secret: true })]);
    there.log.proposed.length = 0;
    return there;
  }

  it('is refused without a proposal', async () => {
    const { log, outcomesOf } = await withSecret();
    expect(await errorOf(outcomesOf([set('password', 'plain')]))).toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect(log.proposed).toEqual([]);
  });

  it('stays out of the log in a batch, whose other writes are stored', async () => {
    const { log, codesOf, limit } = await withSecret();
    limit(5, '');
    expect(await codesOf([set('password', 'plain'), set('free', 1)])).toEqual(['INVALID_ARGUMENT', 'ok']);
    const [standIn = expect.fail('no proposal')] = log.proposed;
    expect(standIn).toMatchObject({ command: { writes: [] } });
    expect(needsOfCommand(standIn)).toMatchObject([{ permission: 'write', range: { start: `${APP}password` } }]);
  });

  it('gets the outcome of an earlier attempt that the session knows, or the refusal of the session', async () => {
    const { log, codesOf } = world();
    await codesOf([set('password', 'plain')], session(1));
    await codesOf([set('password', 'hidden', { secret: true })]);
    const again = (number: number) => codesOf([set('password', 'plain')], session(number));
    expect([await again(1), await again(2)]).toEqual([['ok'], ['INVALID_ARGUMENT']]);
    log.apply([{ type: 'leaseRevoke', leaseId: lease(1) }]);
    expect(await again(3)).toEqual(['plain SESSION_NOT_FOUND']);
  });
});

it('reports why a change that only deletes must stay out of the log', async () => {
  const { secrets, codesOf } = world();
  vi.spyOn(secrets, 'prepare').mockReturnValue([wireError('TOO_LARGE', 'too much')]);
  const deletion = changeCommandOf({ namespace: 'app', changes: [{ key: 'a', value: null }] });
  expect(await codesOf([deletion], session(1))).toEqual(['TOO_LARGE']);
});

describe('a refusal', () => {
  const lock = { name: 'deploy', fencingToken: 7 };

  it('names the key whose revision differs', async () => {
    const { outcomesOf } = world();
    await outcomesOf([set('a', 1), set('b', 1), set('c', 1)]);
    const changes = [
      set('a', 2),
      set('b', 2, { ifRevision: 3 }),
      set('new', 2, { ifRevision: 0 }),
      set('c', 2, { ifRevision: 1 }),
    ];
    expect(await outcomesOf([{ ...set('a', 2), writes: changes.flatMap(({ writes }) => writes) }])).toMatchObject([
      { error: { code: 'REVISION_MISMATCH', details: { key: 'c', currentRevision: 4 } } },
    ]);
  });

  it('names the lock that is not held', async () => {
    const message = expect.stringContaining('lock deploy is not held with fencing token 7');
    expect(await world().outcomesOf([{ ...set('a', 1), lock }])).toMatchObject([
      { error: { code: 'LOCK_NOT_HELD', message } },
    ]);
  });

  it('keeps its own code if the write has other faults too', async () => {
    const { limit, codesOf } = world();
    limit(5);
    const faulty = { ...set('max', 6, { ifRevision: 9 }), lock };
    const ofUnknownSession = { ...session(1), leaseId: lease(2) } as CommandOrigin;
    expect(await codesOf([faulty], ofUnknownSession)).toEqual(['plain SESSION_NOT_FOUND']);
    expect(await codesOf([put(`${APP}max`, '1', { expected: 9 })])).toEqual(['plain REVISION_MISMATCH']);
  });

  it('that a session recalls is not explained by another write', async () => {
    const { limit, codesOf } = world();
    limit(5);
    await codesOf([set('max', 6), { ...set('a', 1), lock }], session(1, 2));
    expect(await codesOf([set('max', 5), set('a', 1)], session(1, 2))).toEqual([
      'plain SCHEMA_VIOLATION',
      'plain LOCK_NOT_HELD',
    ]);
  });
});

it('says which commands need a newer cluster version', () => {
  const { proposer } = world();
  expect([{ type: 'compact', revision: 1 } as Command, put('a', '1')].map((each) => proposer.isGated(each))).toEqual([
    true,
    false,
  ]);
});

describe('a write of settings that waits until its node has caught up', () => {
  const LONG_OUTAGE_MS = 4_000;

  it.each<[string, Command, CommandOrigin | undefined]>([
    ['a later write', put('done', '1'), session(2)],
    ['the end of its session', { type: 'leaseRevoke', leaseId: lease(1) }, undefined],
  ])('is proposed before %s', async (_name, later, origin) => {
    const caughtUp = Promise.withResolvers<void>();
    const { clock, proposer, propose, valueOf } = world(() => caughtUp.promise);
    const writes = [proposer.propose([set('max', 1)], session(1)), proposer.propose([later], origin)];
    await clock.advance(LONG_OUTAGE_MS);
    expect(propose).not.toHaveBeenCalled();
    caughtUp.resolve();
    await Promise.all([...writes, clock.settle()]);
    expect([valueOf('max'), propose.mock.calls.map(([[first]]) => first === later)]).toEqual(['1', [false, true]]);
  });
});
