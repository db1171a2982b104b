import { InvalidArgumentError, Option, type Command } from 'commander';
import type { ReviewOptions, RolloutPlan, RolloutStage } from '@latchkey/sdk';
import { usageError } from '../cli-error.js';
import { parseDurationMs } from '../duration.js';

/** How a change reaches the running instances. */
export type Delivery =
  | { readonly type: 'write'; readonly isForced: boolean }
  | { readonly type: 'dryRun'; readonly options: ReviewOptions }
  | { readonly type: 'wait'; readonly timeoutMs: number | undefined }
  | { readonly type: 'rollout'; readonly plan: RolloutPlan; readonly isDetached: boolean };

export type DeliveryFlags = {
  readonly wait?: true;
  readonly ifAccepted?: true;
  readonly dryRun?: true;
  readonly ifRunning?: true;
  readonly rollout?: readonly RolloutStage[];
  readonly bake?: string;
  readonly label?: Readonly<Record<string, string>>;
  readonly detach?: true;
  readonly instanceTimeout?: string;
};

const modeOption = (flags: string, description: string, conflicts: readonly string[]): Option =>
  new Option(flags, description).conflicts([...conflicts]);

export const INSTANCES_HEADING = 'Running instances:';

export function withDeliveryFlags(command: Command): Command {
  command
    .optionsGroup(INSTANCES_HEADING)
    .addOption(
      modeOption('--wait', 'write, then fail unless every running instance accepts the change', [
        'ifAccepted',
        'rollout',
        'dryRun',
      ]),
    )
    .addOption(
      modeOption('--if-accepted', 'write only if every running instance would accept the change', ['wait', 'rollout']),
    )
    .addOption(
      modeOption('--rollout <stages>', 'check, then try it on more and more instances: 1,25%,100%', [
        'wait',
        'ifAccepted',
        'dryRun',
      ]).argParser(parseStages),
    )
    .addOption(instanceTimeoutOption())
    .optionsGroup('With --if-accepted or --rollout:')
    .option('--if-running', 'write at once if no instance reads the keys')
    .addOption(modeOption('--detach', 'start the check or roll-out, and do not follow it', ['dryRun']));
  return withStageFlags(command);
}

export const instanceTimeoutOption = (): Option =>
  new Option('--instance-timeout <duration>', 'how long an instance may take to answer (default: 10s)');

export const withStageFlags = (command: Command): Command =>
  command
    .optionsGroup('With --rollout:')
    .option('--bake <duration>', 'how long each stage must stay healthy (default: 1m)')
    .option('--label <name=value>', 'the first stage takes only instances with this label; repeatable', parseLabel);

/** Separates a command's delivery from its other flags. @throws CliError (usage) for a flag that would have no effect */
export function splitDelivery<Flags extends DeliveryFlags>(
  all: Flags,
): { readonly delivery: Delivery; readonly flags: Omit<Flags, keyof DeliveryFlags> } {
  const { wait, ifAccepted, dryRun, ifRunning, rollout, bake, label, detach, instanceTimeout, ...flags } = all;
  const stages = ifAccepted === true ? [] : rollout;
  if (rollout === undefined && (bake ?? label) !== undefined)
    throw usageError(`${bake === undefined ? '--label' : '--bake'} needs --rollout`);
  if (stages === undefined && detach === true) throw usageError('--detach needs --if-accepted or --rollout');
  if (stages === undefined && ifRunning === true) throw usageError('--if-running needs --if-accepted or --rollout');
  if ((stages ?? wait) === undefined && instanceTimeout !== undefined)
    throw usageError('--instance-timeout needs --wait, --if-accepted or --rollout');
  const timeoutMs = instanceTimeout === undefined ? undefined : parseDurationMs(instanceTimeout);
  const timeout = timeoutMs === undefined ? {} : { timeoutMs };
  if (dryRun === true)
    return { flags, delivery: { type: 'dryRun', options: { dryRun, ...(ifAccepted && { check: true }), ...timeout } } };
  if (stages === undefined)
    return {
      flags,
      delivery: wait === true ? { type: 'wait', timeoutMs } : { type: 'write', isForced: 'force' in flags },
    };
  const plan: RolloutPlan = {
    stages,
    ...(bake === undefined ? {} : { bakeMs: parseDurationMs(bake) }),
    ...(label === undefined ? {} : { labels: label }),
    ...timeout,
    ...(ifRunning && { ifRunning }),
  };
  return { flags, delivery: { type: 'rollout', plan, isDetached: detach === true } };
}

/** The SDK checks their sizes and order. */
export function parseStages(text: string): readonly RolloutStage[] {
  return text.split(',').map((word): RolloutStage => {
    const [, size, percent] = /^ *(\d{1,9})(%?) *$/.exec(word) ?? [];
    if (size === undefined) throw new InvalidArgumentError('Expected counts or percentages, such as 1,25%,100%.');
    return percent === '' ? Number(size) : `${Number(size)}%`;
  });
}

function parseLabel(text: string, earlier: Readonly<Record<string, string>> = {}): Readonly<Record<string, string>> {
  const [, name, value] = /^([^=]+)=(.*)$/s.exec(text) ?? [];
  if (name === undefined || value === undefined) throw new InvalidArgumentError('Expected name=value, such as zone=a.');
  if (Object.hasOwn(earlier, name)) throw new InvalidArgumentError(`An instance has only one value of ${name}.`);
  return { ...earlier, [name]: value };
}
