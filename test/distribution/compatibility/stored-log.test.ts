import { describe, expect, it } from 'vitest';
import { StateMachine } from '@latchkey/state-machine';
import { commandOf, proposedAtMsOf } from '../../../libs/replica/src/proposals/proposal-envelope.js';
import { decodeEntry } from '../../../libs/state-machine/src/codec/batch-group.js';
import { decodeEntries } from '../../../libs/storage-postgres/src/codec/entries-codec.js';
import type { StoredRows } from './capture/state-rows.js';
import { RELEASE_0_4, RELEASES, RELEASES_SINCE_0_2 } from './fixture.js';

const LOG_ROW = /^INSERT INTO latchkey\.log_segment_\d+ VALUES \((\d+), (\d+), (\d+), .*'\\x(\w+)'\);$/gm;

const entriesOf = (dump: string) =>
  [...dump.matchAll(LOG_ROW)].flatMap(([, first, last, term, hex = '']) =>
    decodeEntries(Buffer.from(hex, 'hex'), {
      firstIndex: Number(first),
      firstTerm: Number(term),
      count: Number(last) - Number(first) + 1,
    }),
  );

function replay(dump: string): { readonly revision: number; readonly stateHash: string } {
  const machine = new StateMachine();
  for (const entry of entriesOf(dump).toSorted((a, b) => a.index - b.index)) {
    if (entry.type === 'command')
      machine.apply({
        index: entry.index,
        term: entry.term,
        proposedAtMs: proposedAtMsOf(entry.data),
        command: commandOf(entry.data),
      });
    else machine.advance(entry.index, entry.term);
  }
  return { revision: machine.revision, stateHash: machine.stateHash };
}

// Nodes compare state hashes, so in a mixed cluster any difference here would be reported as a diverged node.
describe.each(RELEASES)('the log of $name, applied by the current state machine', (release) => {
  const { expected } = release;
  it('gives the released revision and state hash', () => {
    expect(replay(release.text('n1.sql'))).toEqual({ revision: expected.revision, stateHash: expected.stateHash });
  });

  it('gives another hash when one stored value differs', () => {
    const hex = (text: string): string => Buffer.from(text).toString('hex');
    expect(replay(release.text('n1.sql').replace(hex('alive'), hex('alike'))).stateHash).not.toBe(expected.stateHash);
  });
});

it('has shared entries and plans in the log of 0.4.0', () => {
  const entries = entriesOf(RELEASE_0_4.text('n1.sql')).flatMap((entry) =>
    entry.type === 'command' ? [decodeEntry(commandOf(entry.data))] : [],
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
