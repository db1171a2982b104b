// The lock on a folder's namespaces: Lamport's bakery lock, with each ticket in a label of the sync's session. A named lock would need a
// grant that pipelines' tokens lack.
// A token sees only its identity's sessions. Between identities, the node refuses a write that was planned before another sync's.
import { randomUUID } from 'node:crypto';
import { MAX_LABEL_VALUE_BYTES, type ListedInstance } from '@latchkey/contracts';
import type { Latchkey } from '@latchkey/sdk';
import { relabel } from '@latchkey/sdk-core';

const LABEL = 'latchkey/sync';
/** Labels are compared as text. */
const TICKET_DIGITS = 15;
/** Sorts first, so other syncs wait for one that is still drawing its ticket, which may turn out to be lower than theirs. */
const DRAWING = '0'.repeat(TICKET_DIGITS);

export type OtherSync = {
  readonly instance: ListedInstance;
  /** Null if they did not fit in the label, which stands for all. */
  readonly namespaces: readonly string[] | null;
  /** This sync holds the lock once no other is ahead. It ends with the session. */
  readonly isAhead: boolean;
};

export class SyncLock {
  /** The label after its ticket. The random part decides between equal tickets. */
  private readonly name: string;

  constructor(private readonly namespaces: readonly string[]) {
    const id = `-${randomUUID().slice(0, 8)}`;
    const name = [id, ...namespaces].join('/');
    this.name = Buffer.byteLength(DRAWING + name) > MAX_LABEL_VALUE_BYTES ? id : name;
  }

  /** The client must connect with these. */
  get labels(): Readonly<Record<string, string>> {
    return { [LABEL]: DRAWING + this.name };
  }

  /** Joins the queue unless this session is in it, and lists the other running syncs. */
  async poll(latchkey: Latchkey): Promise<readonly OtherSync[]> {
    const all = (await latchkey.instances()).flatMap((instance) => {
      const label = instance.labels[LABEL];
      return label === undefined ? [] : { instance, label };
    });
    const isOwn = ({ label }: { readonly label: string }): boolean => label.endsWith(this.name);
    const drawing = all.find(({ label }) => label === DRAWING + this.name);
    if (drawing !== undefined) {
      const ticket = 1 + Math.max(...all.map(({ label }) => Number(label.slice(0, TICKET_DIGITS)) || 0));
      await relabel(latchkey, drawing.instance, { [LABEL]: String(ticket).padStart(TICKET_DIGITS, '0') + this.name });
      return this.poll(latchkey);
    }
    // A cluster over its quota lists no new session, which then comes last.
    const own = all.find(isOwn)?.label;
    return all
      .filter((each) => !isOwn(each))
      .map(({ instance, label }) => {
        const namespaces = label.includes('/') ? label.split('/').slice(1) : null;
        const overlaps = namespaces?.some((each) => this.namespaces.includes(each)) ?? true;
        return { instance, namespaces, isAhead: overlaps && (own === undefined || label < own) };
      });
  }
}
