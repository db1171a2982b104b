import { warned } from '@latchkey/contracts';
import {
  LatchkeyError,
  type ConfigChangeOptions,
  type ConfigClient,
  type ConfigWrite,
  type Latchkey,
  type ReviewOptions,
  type RolloutPlan,
} from '@latchkey/sdk';
import { listenForInterrupt } from '../../processes/interrupt.js';
import { withClient } from '../../client/with-client.js';
import { readEffects } from '../../effects/effects.js';
import type { Output } from '../../output/output.js';
import type { GlobalOptions } from '../../client/global-options.js';
import { followRollout, type Following } from '../../changes/follow-rollout.js';
import { followAdvice, rolloutCommand } from '../../changes/rollout-text.js';
import { awaitAcceptance, awaitPromotion } from '../../changes/await-acceptance.js';
import type { Delivery } from '../../arguments/delivery-flags.js';
import { writtenDiff } from '../../changes/diff-text.js';
import { writeAfterPlan } from '../../changes/findings.js';
import { remarkLines } from '../../changes/plan-text.js';
import { showPlan, type PlanFormat } from '../../changes/show-plan.js';
import { reportRejection } from '../../changes/report-rejection.js';
import { withWarnings, type Written } from '../../changes/written.js';

/** By the fields of a plan, which its refusals name. */
const FLAGS = new Map([
  ['stages', '--rollout'],
  ['bakeMs', '--bake, in ms'],
  ['labels', '--label'],
  ['timeoutMs', '--instance-timeout, in ms'],
]);

type Target = {
  readonly namespace: string;
  readonly delivery: Delivery;
  readonly format?: Omit<PlanFormat, 'json'>;
  readonly canPlan?: boolean;
};
/** Makes the change, rehearses it or starts its roll-out, as `planned` says. */
type Write = (
  config: ConfigClient,
  planned: ReviewOptions & { readonly rollout?: RolloutPlan },
  latchkey: Latchkey,
) => Promise<Written>;

/** Runs a change of settings as its flags ask, and prints the outcome. */
export async function deliver(
  options: GlobalOptions,
  output: Output,
  { namespace, delivery, format, canPlan = true }: Target,
  write: Write,
): Promise<void> {
  const { json } = options;
  await withClient(options, async (latchkey) => {
    const config = latchkey.config(namespace);
    const run = async (planned: Parameters<Write>[1]): Promise<Written> => {
      const written = await write(config, planned, latchkey).catch((error: unknown) =>
        advise(error, namespace, planned.rollout),
      );
      if (!json && planned.check !== true)
        for (const line of remarkLines(written.warnings, written.result.notes)) output.note(line);
      return written;
    };
    if (delivery.type === 'write') {
      const written = await run({});
      print(options, output, written);
      if (written.isUnchanged !== true) await reportRejection(config, written.result.revision, delivery, output);
      return;
    }
    if (delivery.type === 'dryRun') {
      const written = await run(delivery.options);
      const { instances, accepted = false, warnings = [], ...diff } = written.diff ?? { revision: 0, changes: [] };
      if (instances === undefined) return print(options, output, written, 'dry run, nothing written');
      const effects = await readEffects(latchkey, namespace, diff.changes);
      return showPlan({ ...diff, ...effects, warnings, instances, accepted }, namespace, { ...format, json }, output);
    }
    // It needs the same permission and cluster version as the wait, which must not be refused after the write.
    if (delivery.type === 'wait') await config.getRollout();
    // From here on, Ctrl-C must say what was left behind.
    const interrupt = listenForInterrupt();
    const following = { json, output, interrupt };
    try {
      if (delivery.type === 'wait') {
        const plan = (check: boolean): Promise<Written> =>
          write(config, { dryRun: true, ...(check && { check }) }, latchkey);
        const written = await (canPlan ? writeAfterPlan(plan, () => run({}), delivery.timeoutMs) : run({}));
        const changed = written.namespaces?.map((each) => latchkey.config(each)) ?? [];
        return await awaitAcceptance(changed.length > 0 ? changed : [config], written, delivery.timeoutMs, following);
      }
      const written = await run({ rollout: delivery.plan });
      return await (delivery.isDetached
        ? detach(written, following)
        : follow(config, written, delivery.plan, following));
    } finally {
      interrupt.stopListening();
    }
  });
}

/** The dry run or roll-out of a list of writes, for the commands whose plain write has an SDK method of its own. */
export async function planOrRollOut(
  config: ConfigClient,
  writes: readonly ConfigWrite[],
  { rollout: plan, dryRun: _dryRun, check = false, ...options }: ConfigChangeOptions & Parameters<Write>[1],
  { fields, text }: { readonly fields: object; readonly text: Written['text'] },
): Promise<Written> {
  if (plan === undefined) {
    const { instances, accepted, ...diff } = await config.plan(writes, { ...options, check });
    return writtenDiff(check ? { ...diff, instances, accepted } : diff);
  }
  const rollout = await config.rollout(writes, { ...options, ...plan });
  const { warnings, notes } = rollout;
  return { result: { ...fields, revision: 0, rollout, ...warned(warnings, notes) }, warnings, text };
}

function print({ json }: { readonly json: boolean }, output: Output, { result, text }: Written, note?: string): void {
  if (json) output.json(result);
  else output.line(text(note ?? `revision ${result.revision}`));
}

async function follow(config: ConfigClient, written: Written, plan: RolloutPlan, following: Following): Promise<void> {
  const { rollout = null } = written.result;
  // A pipeline that is run again starts nothing, and must still fail while instances reject what it stored before.
  if (rollout === null) return awaitPromotion(config, { ...written, isUnchanged: true }, plan.timeoutMs, following);
  const status = await followRollout(rollout, following, written.warnings);
  if (status === null) return;
  const { newWarnings, ...shown } = status;
  const promoted = withWarnings(written, newWarnings);
  const result = { ...promoted.result, revision: status.revision ?? written.result.revision };
  await awaitPromotion(config, { ...promoted, result, status: shown }, plan.timeoutMs, following);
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

function advise(error: unknown, namespace: string, plan: RolloutPlan | undefined): never {
  if (!(error instanceof LatchkeyError)) throw error;
  const { rolloutId: id } = error.details;
  error.message = error.message.replace(
    /^(?:rollout\.|(?=timeoutMs))(\w+)[^:]*/,
    (field, name: string) => FLAGS.get(name) ?? field,
  );
  if (error.code === 'NO_INSTANCES' && plan?.labels === undefined)
    error.message += '. To write it unchecked, add --if-running or omit --if-accepted or --rollout';
  if (typeof id === 'number') error.message += `. To see it: ${rolloutCommand('status', { namespace, id })}`;
  throw error;
}
