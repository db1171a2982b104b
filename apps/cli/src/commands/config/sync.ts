import { setTimeout as delay } from 'node:timers/promises';
import { InvalidArgumentError, Option, type Command } from 'commander';
import { checkPlan, MAX_COMMENT_BYTES, MAX_SOURCE_BYTES } from '@latchkey/contracts';
import type { Latchkey } from '@latchkey/sdk';
import { cutToBytes } from '@latchkey/text';
import { messageOf, usageError } from '../../cli-error.js';
import { listenForInterrupt } from '../../processes/interrupt.js';
import { withClient } from '../../client/with-client.js';
import type { Output } from '../../output/output.js';
import { readSettingsFolder, type SettingsFolder } from '../../sync/plan/settings-folder.js';
import { showFolderPlan, syncFolder } from '../../sync/sync-folder.js';
import type { SyncJob } from '../../sync/plan/sync-job.js';
import { SyncLock } from '../../sync/sync-lock.js';
import { globalOptions, type GlobalOptions } from '../../client/global-options.js';
import { FORCE_HELP, withHistoryFlags } from '../../arguments/change-flags.js';
import {
  INSTANCES_HEADING,
  parseStages,
  splitDelivery,
  withStageFlags,
  type DeliveryFlags,
} from '../../arguments/delivery-flags.js';
import type { PlanFormat } from '../../changes/show-plan.js';

export type FolderFlags = Pick<DeliveryFlags, 'rollout' | 'bake' | 'label' | 'instanceTimeout'> & {
  readonly overwrite?: true | readonly string[];
  readonly source?: string;
  readonly takeOver?: true | string;
  readonly allowEmpty?: true;
  readonly allowSteps?: true;
  readonly force?: true;
  readonly allLayers?: true;
  readonly undoneDeletions?: true;
  readonly author?: string;
  readonly comment?: string;
};

export const withFolderFlags = (command: Command): Command =>
  command
    .option(
      '--source <id>',
      'a name for this folder, which owns its keys; syncs without it share one source',
      parseSource,
    )
    .option(
      '--take-over [source]',
      "take the files' keys from another source, by default the unnamed one; alone, from its other authors",
      parseSource,
    )
    .option('--overwrite [keys...]', "replace hand edits with the files' values: all, or those of <namespace>/<key>")
    .option('--allow-empty', 'let a file without settings delete those that it had')
    .option('--allow-steps', 'let a large sync or a roll-out store, and show to services, one file after the other');

export function addSync(parent: Command, output: Output): void {
  const sync = withFolderFlags(parent.command('sync'))
    .summary('Writes what the files of a folder have changed, and keeps changes made by hand.')
    .description(
      'Writes what the files of a folder have changed since the last sync, unless a running instance rejects it, and waits until they use it. A value that was set by hand stays.',
    )
    .argument('<folder>', 'one file for each namespace, such as orders.yaml')
    .optionsGroup(INSTANCES_HEADING)
    .addOption(new Option('--rollout <stages>', 'try it on more and more instances: 1,25%,100%').argParser(parseStages))
    .option('--instance-timeout <duration>', 'fail unless every instance answers within this time')
    .option('--force', FORCE_HELP);
  withHistoryFlags(withStageFlags(sync)).action(async (path: string, flags: FolderFlags, command: Command) => {
    const options = globalOptions(command);
    const folder = await readSettingsFolder(path, output);
    const jobOf = jobsOf(folder, flags);
    const lock = new SyncLock(folder.files.map(({ namespace }) => namespace));
    const work = async (latchkey: Latchkey): Promise<void> => {
      const interrupt = listenForInterrupt();
      const sleep = (durationMs: number): Promise<void> => delay(durationMs, undefined, { signal: interrupt.signal });
      await syncFolder(jobOf(latchkey), { json: options.json, output, interrupt }, { lock, sleep }).finally(
        interrupt.stopListening,
      );
    };
    await withClient(options, work, { labels: lock.labels });
  });
}

export async function planOfFolder(
  { path, flags, format }: { readonly path: string; readonly flags: FolderFlags; readonly format: PlanFormat },
  options: GlobalOptions,
  output: Output,
): Promise<void> {
  if (flags.allLayers && format.exitCode !== true) throw usageError('--all-layers needs --exit-code');
  if (flags.undoneDeletions && format.exitCode !== true) throw usageError('--undone-deletions needs --exit-code');
  try {
    // A plan sends no stages, so the SDK does not check them.
    checkPlan({ stages: flags.rollout ?? [] }, 'rollout', {});
  } catch (error) {
    throw usageError(messageOf(error));
  }
  const jobOf = jobsOf(await readSettingsFolder(path, output), flags);
  await withClient(options, (latchkey) =>
    showFolderPlan(
      jobOf(latchkey),
      path,
      { ...format, allLayers: flags.allLayers === true, undoneDeletions: flags.undoneDeletions === true },
      output,
    ),
  );
}

/** Checks the flags before there is a client. @throws CliError (usage) */
function jobsOf(folder: SettingsFolder, given: FolderFlags): (latchkey: Latchkey) => SyncJob {
  const { delivery, flags } = splitDelivery({
    ...given,
    ...(given.rollout === undefined && { ifAccepted: true as const }),
  });
  const { overwrite = [], allowEmpty = false, allowSteps = false, author, comment, source, force } = flags;
  const takeOver = flags.takeOver === true ? '' : flags.takeOver;
  if (source !== undefined && takeOver === source)
    throw usageError('--take-over needs a --source other than the one that hands over');
  const namespaces = folder.files.map(({ namespace }) => namespace);
  const byNamespace = new Map<string, true | readonly string[]>();
  for (const path of overwrite === true ? namespaces : overwrite) {
    const [namespace = '', ...names] = path.split('/');
    if (!namespaces.includes(namespace) || names.at(-1) === '')
      throw usageError(`--overwrite ${path}: expected <namespace>/<key>, in one of ${namespaces.join(', ')}`);
    const known = byNamespace.get(namespace) ?? [];
    byNamespace.set(namespace, names.length === 0 || known === true ? true : [...known, names.join('/')]);
  }
  const rollout = delivery.type === 'rollout' ? delivery.plan : { stages: [] };
  const context = {
    ...(force && { force }),
    ...(source !== undefined && { source }),
    ...(takeOver !== undefined && { takeOver }),
    ...(author !== undefined && { author }),
    ...(comment !== undefined && { comment: shortened(comment) }),
  };
  const isPlain = given.rollout === undefined && given.instanceTimeout === undefined;
  return (latchkey) => ({
    ...folder,
    latchkey,
    overwrite: byNamespace,
    allowEmpty,
    allowSteps,
    context,
    rollout,
    isPlain,
  });
}

/** A variable that is not set must not stand for the unnamed source. */
function parseSource(text: string): string {
  if (text === '' || Buffer.byteLength(text) > MAX_SOURCE_BYTES)
    throw new InvalidArgumentError(`expected a name of 1 to ${MAX_SOURCE_BYTES} bytes`);
  return text;
}

/** A long commit message must not stop a pipeline. */
const shortened = (text: string): string => cutToBytes(text, MAX_COMMENT_BYTES);
