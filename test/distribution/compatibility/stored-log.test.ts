import { isDeepStrictEqual } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { StateMachine } from '@latchkey/state-machine';
import { decodeEntry } from '../../../libs/state-machine/src/codec/batch-group.js';
import { SINCE } from '../../../libs/state-machine/src/migrations/rules.js';
import { readSource, typescriptFiles } from '../../repo/rules/source-files.js';
import { clusterVersionOf } from '../releases.js';
import type { StoredRows } from './capture/state-rows.js';
import { Fixtures, LAST_RELEASE, POSTGRES_CLUSTERS, RELEASES_SINCE_0_2 } from './fixture.js';
import { logOfDump, logOfScript, replay, type ReplayedState, type Replays } from './log-replay.js';

const { stores, scripts } = LAST_RELEASE.json<Replays>('replays.json');

const replayDump = (dump: string): ReplayedState => replay(new StateMachine(), logOfDump(dump));
const replayScript = (commands: readonly string[]): ReplayedState => replay(new StateMachine(), logOfScript(commands));

// Nodes compare state hashes and exchange rows, so in a mixed cluster any difference here would be a diverged node.
describe.each(POSTGRES_CLUSTERS)('the log of $name, applied by the current state machine', (fixtures) => {
  const { revision, stateHash } = fixtures.expected;
  it(`gives the revision and state hash of its cluster, and the rows of ${LAST_RELEASE.name}`, () => {
    expect(replayDump(fixtures.text('n1.sql'))).toEqual({ revision, stateHash, rows: stores[fixtures.name]?.rows });
  });

  it('gives another hash and other rows when one stored value differs', () => {
    const hex = (text: string): string => Buffer.from(text).toString('hex');
    const changed = replayDump(fixtures.text('n1.sql').replace(hex('alive'), hex('alike')));
    expect(changed.stateHash).not.toBe(stateHash);
    expect(changed.rows).not.toEqual(stores[fixtures.name]?.rows);
  });
});

describe('the scripted logs', () => {
  it.each(Object.entries(scripts))(`give the state of ${LAST_RELEASE.name}: %s`, (_name, { commands, state }) => {
    expect(replayScript(commands)).toEqual(state);
  });

  const shifts = Object.entries(SINCE)
    .filter(([, since]) => since <= clusterVersionOf(LAST_RELEASE))
    .flatMap(([rule, since]) => [since - 1, since + 1].map((moved) => ({ rule, since, moved })));

  it.each(shifts)('show it if the rule $rule begins at $moved instead of $since', ({ rule, since, moved }) => {
    Object.assign(SINCE, { [rule]: moved });
    onTestFinished(() => void Object.assign(SINCE, { [rule]: since }));
    const isUnnoticed = Object.values(scripts).every(({ commands, state }) =>
      isDeepStrictEqual(replayScript(commands), state),
    );
    expect(isUnnoticed).toBe(false);
  });

  it('miss no branch, because each compares the behaviour with a rule of its own', () => {
    const source = typescriptFiles()
      .filter((path) => /^libs\/state-machine\/src\/(?!test-support|.*\.test\.ts)/.test(path))
      .map(readSource)
      .join('\n');
    expect(source.match(/\bbehaviour (?:[<>]=?|[!=]==) (?!SINCE\.).*/g)).toBeNull();
    expect(source.match(/(?<=\bSINCE\.)\w+/g)?.toSorted()).toEqual(Object.keys(SINCE).toSorted());
  });
});

it('has shared entries and plans in the log of 0.4.0', () => {
  const entries = logOfDump(new Fixtures('0.4.0').text('n1.sql')).flatMap(({ command }) =>
    command === null ? [] : [decodeEntry(command)],
  );
  expect(entries.filter((batches) => batches.length > 1).length).toBeGreaterThan(1);
  const commands = entries.flat().flatMap((batch) => batch?.commands);
  expect(commands).toContainEqual(expect.objectContaining({ type: 'checkStart', isPlan: true }));
});

it.each(RELEASES_SINCE_0_2)('restores the state rows of $name, and applies the entry after them', (release) => {
  const { rows, index, next, stateHash } = release.json<StoredRows>('state-rows.json');
  const machine = new StateMachine();
  const restore = machine.beginRestore();
  restore.add(rows.map(([key, value]) => ({ key: Buffer.from(key, 'hex'), value: Buffer.from(value, 'hex') })));
  restore.finish({ index, term: 1 });
  machine.apply({ index: index + 1, term: 1, proposedAtMs: 1, command: Buffer.from(next, 'hex') });
  expect([rows[0]?.[1].slice(0, 2), machine.stateHash]).toEqual(['02', stateHash]);
});
