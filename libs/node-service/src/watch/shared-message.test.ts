import { atOnce, oneStep } from '@latchkey/scheduler';
import { revision, type Command } from '@latchkey/state-machine';
import { describe, expect, it, vi } from 'vitest';
import { del, put, txn } from '../../../state-machine/src/test-support/commands.js';
import { TestMachine } from '../../../state-machine/src/test-support/test-machine.js';
import { valueAtHand, type ValueOf } from '../cluster/history/past-values.js';
import { eventMessages, LARGE_MESSAGE_BYTES, MAX_WATCH_MESSAGE_BYTES, SharedMessage } from './shared-message.js';

const KIB = 1_024;
const messagesOf = (withPrevious: boolean, ...commands: Command[]): readonly SharedMessage[] =>
  atOnce(eventMessages(new TestMachine().run(...commands).revisions, withPrevious));
/** A put that counts as this many bytes. */
const sized = (name: string, byteCount: number) => put(name, 'v'.repeat(byteCount - 128 - name.length));

describe('the messages of events', () => {
  it.each([true, false])('hold each event, and its previous record on request: %s', (withPrevious) => {
    const [message] = messagesOf(withPrevious, put('a', '1'), put('a', '22'), del('a'));
    const [first, second] = ['1', '22'].map((text, at) => ({
      key: 'a',
      modRevision: 2 + at,
      value: new Uint8Array(Buffer.from(text)),
    }));
    expect(message?.content).toMatchObject({
      type: 'events',
      revision: 4,
      events: [
        { type: 'put', record: first, previous: null },
        { type: 'put', record: second, previous: withPrevious ? first : null },
        { type: 'delete', key: 'a', revision: 4, previous: withPrevious ? second : null },
      ],
    });
    expect(message?.byteCount).toBe(130 + 131 + 65 + (withPrevious ? 130 + 131 : 0));
  });

  it('mark the records that are concealed', () => {
    const { revisions } = new TestMachine().run(put('a', '1'), put('a', '2'));
    const shown: ValueOf = (record) => ({ ...valueAtHand(record), ...(record.version === 1 && { isConcealed: true }) });
    const { content } = atOnce(eventMessages(revisions, true, shown))[0] ?? {};
    const records =
      content?.type === 'events'
        ? content.events.flatMap((each) => [each.previous, 'record' in each ? each.record : null])
        : [];
    expect(records.map((each) => each?.isConcealed)).toEqual([undefined, true, true, undefined]);
  });

  it('end at 256 KiB, but never within a revision', () => {
    const large = txn(
      [],
      ['d', 'e', 'f'].map((name) => sized(name, 200 * KIB)),
    );
    const messages = messagesOf(
      false,
      sized('a', 128 * KIB),
      sized('b', 128 * KIB),
      sized('c', 256 * KIB - 1),
      large,
      put('g', ''),
    );
    expect(messages.map(({ content }) => 'events' in content && [content.revision, content.events.length])).toEqual([
      [3, 2],
      [5, 4],
      [6, 1],
    ]);
  });

  it('take past values from the given source', () => {
    const { revisions } = new TestMachine().run(put('a', '1'), put('a', '2'));
    const value = Buffer.from('read');
    const [message] = atOnce(
      eventMessages(revisions.slice(1), true, (record) => Object.create(valueAtHand(record), { value: { value } })),
    );
    expect(message?.content).toMatchObject({ events: [{ record: { value }, previous: { value } }] });
  });
});

describe('a shared message', () => {
  const content = { type: 'events', revision: revision(1), events: [] } as const;

  it('is encoded once for each format, in one go or in steps', () => {
    const message = new SharedMessage(content);
    const [one, other] = [Symbol('one'), Symbol('other')];
    const encode = vi.fn((): number => encode.mock.calls.length);
    const prepare = (format: symbol): void => atOnce(message.prepareAs(format, () => oneStep(encode)));
    expect([message.prepared(one), message.encodedAs(one, encode)]).toEqual([undefined, 1]);
    [one, other, other].forEach(prepare);
    expect([message.prepared(other), ...[one, other, 7, 7].map((format) => message.encodedAs(format, encode))]).toEqual(
      [2, 1, 2, 3, 3],
    );
  });

  it('is large above 64 KiB, and may take 96 MiB', () => {
    expect([0, 1].map((more) => new SharedMessage(content, LARGE_MESSAGE_BYTES + more).isLarge)).toEqual([false, true]);
    expect([LARGE_MESSAGE_BYTES / KIB, MAX_WATCH_MESSAGE_BYTES / KIB / KIB]).toEqual([64, 96]);
  });
});
