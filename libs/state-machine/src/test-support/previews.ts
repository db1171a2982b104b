import { atOnce } from '@latchkey/scheduler/steps';
import type { Command } from '../commands.js';
import { LeasePreview, PREVIEW_SECTIONS } from '../preview/lease-preview.js';
import { SECTIONS } from '../rows/state-rows.js';
import { attachmentOf } from '../rows/version-rows.js';
import { lease } from './commands.js';
import { rowsOf } from './row-store.js';
import { TestMachine } from './test-machine.js';

/** A preview from a checkpoint taken now, which follows each later entry of the machine. */
export function previewOf({ state }: TestMachine, hasQueueKeys = true): LeasePreview {
  const rows = rowsOf(state);
  const preview = new LeasePreview();
  atOnce(preview.restore(rows.filter(({ key }) => PREVIEW_SECTIONS.includes(key[0] ?? 0))));
  const versions = rows.filter(({ key }) => key[0] === SECTIONS.versions);
  if (hasQueueKeys)
    atOnce(preview.addQueueKeys([...new Map(versions.map((row) => [attachmentOf(row).key, row])).values()]));
  const apply = state.apply.bind(state);
  state.apply = (entry) => {
    preview.follow(entry);
    return apply(entry);
  };
  return preview;
}

/** A preview from a checkpoint with the `saved` commands, which has followed the `tail`. */
export function after(saved: readonly Command[], tail: readonly Command[]): LeasePreview {
  const machine = new TestMachine();
  machine.run(...saved);
  const preview = previewOf(machine);
  machine.run(...tail);
  return preview;
}

export const retime = (number: number, ttlMs: number | null, unchangedSince: number | null = null): Command => ({
  type: 'leaseRetime',
  leaseId: lease(number),
  ttlMs,
  unchangedSince,
});
