import { LatchkeyError, type ConfigClient, type RolloutPlan } from '@latchkey/sdk';
import { listenForInterrupt } from '../../client/interrupt.js';
import { withClient } from '../../client/with-client.js';
import type { Output } from '../../output/output.js';
import type { GlobalOptions } from '../arguments/global-options.js';
import { followRollout, type Following } from '../rollouts/follow-rollout.js';
import { followAdvice, rolloutCommand } from '../rollouts/rollout-text.js';
import { awaitAcceptance } from './await-acceptance.js';
import type { Delivery } from './delivery-flags.js';
import type { Written } from './written.js';

/** By the fields of a plan, which its refusals name. */
const FLAGS = new Map([
  ['stages', '--rollout'],
  ['bakeMs', '--bake, in ms'],
  ['labels', '--label'],
  ['timeoutMs', '--instance-timeout, in ms'],
]);

type Target = { readonly namespace: string; readonly delivery: Delivery };
/** Makes the change, or starts its roll-out if `planned` has a plan. */
type Write = (config: ConfigClient, planned: { readonly rollout?: RolloutPlan }) => Promise<Written>;

/** Runs a change of settings as its flags ask, and prints the outcome. */
export async function deliver(
  options: GlobalOptions,
  output: Output,
  { namespace, delivery }: Target,
  write: Write,
): Promise<void> {
  await withClient(options, async (latchkey) => {
    const config = latchkey.config(namespace);
    if (delivery.type === 'write') return print(options, output, await write(config, {}));
    // It needs the same permission and cluster version as the wait, which must not be refused after the write.
    if (delivery.type === 'wait') await config.getRollout();
    // From here on, Ctrl-C must say what was left behind.
    const interrupt = listenForInterrupt();
    const following = { json: options.json, output, interrupt };
    try {
      if (delivery.type === 'wait')
        return await awaitAcceptance(config, await write(config, {}), delivery.timeoutMs, following);
      const written = await write(config, { rollout: delivery.plan }).catch((error) =>
        advise(error, namespace, delivery.plan),
      );
      return await (delivery.isDetached ? detach(written, following) : follow(written, following));
    } finally {
      interrupt.stopListening();
    }
  });
}

function print({ json }: { readonly json: boolean }, output: Output, { result, text }: Written): void {
  if (json) output.json(result);
  else output.line(text(`revision ${result.revision}`));
}

async function follow(written: Written, following: Following): Promise<void> {
  const { rollout = null } = written.result;
  if (rollout === null) return print(following, following.output, written);
  const status = await followRollout(rollout, following);
  if (status === null) return;
  const revision = status.revision ?? written.result.revision;
  if (following.json) following.output.json({ ...written.result, revision, rollout: status });
  else following.output.line(written.text(`revision ${revision}`));
}

/** Reads no status: a failure of that read would hide that the roll-out has started. */
function detach(written: Written, following: Following): void {
  const { json, output } = following;
  const { rollout = null } = written.result;
  if (rollout === null) return print(following, output, written);
  const { id, namespace } = rollout;
  if (json) return output.json({ ...written.result, revision: null, rollout: { id, namespace } });
  output.line(written.text(`roll-out ${id} has started; not stored yet`));
  output.note(followAdvice(rollout));
}

function advise(error: unknown, namespace: string, { labels }: RolloutPlan): never {
  if (!(error instanceof LatchkeyError)) throw error;
  const { rolloutId: id } = error.details;
  error.message = error.message.replace(/^rollout\.(\w+)[^:]*/, (field, name: string) => FLAGS.get(name) ?? field);
  if (error.code === 'NO_INSTANCES' && labels === undefined)
    error.message += '. To write it unchecked, omit --check or --rollout';
  if (typeof id === 'number') error.message += `. To see it: ${rolloutCommand('status', { namespace, id })}`;
  throw error;
}
