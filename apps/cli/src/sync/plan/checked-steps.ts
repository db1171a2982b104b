// Asks the instances about every step of a sync before the first is written.
import { LatchkeyError, type ConfigWrite, type InstanceVerdict, type Latchkey } from '@latchkey/sdk';
import { hasMask, viewOf, type Changes, type Fleet, type Stack } from '../../effects/fleet.js';
import { changesOf, WriteOrder, type Step } from './write-order.js';
import { callSync, planTimeout, type ComparedFile, type SyncJob } from './sync-job.js';
import { mergedVerdicts } from './verdicts.js';

export type CheckedStep = Step & { readonly verdicts: readonly InstanceVerdict[] };

type Asking = {
  readonly latchkey: Latchkey;
  readonly fleet: Fleet;
  readonly timeout: { readonly timeoutMs?: number };
  /** Asks about a step as if it were the only one. */
  readonly askAlone: (step: Step) => Promise<readonly InstanceVerdict[]>;
};

/** Where the order is free, a step that the instances reject waits for the others: it may need one, as a minimum needs its maximum. */
export async function checkedSteps(
  job: SyncJob,
  fleet: Fleet,
  files: readonly ComparedFile[],
): Promise<readonly CheckedStep[]> {
  const timeout = planTimeout(job);
  const askAlone = async (step: Step): Promise<readonly InstanceVerdict[]> => {
    const options = { dryRun: true, check: true, ...timeout, ...keysOf(step) };
    return (await callSync(job, fileOf(files, step).file, options)).instances ?? [];
  };
  const asking = { latchkey: job.latchkey, fleet, timeout, askAlone };
  const changes: Changes = new Map(files.map(({ file, changes: list }) => [file.namespace, list]));
  const order = new WriteOrder(changes, asking.fleet.stacks);
  const done: CheckedStep[] = [];
  for (let steps = order.next(); steps.length > 0; steps = order.next()) {
    let chosen: CheckedStep | undefined;
    for (const step of steps) {
      if (chosen !== undefined && !shareStack(asking.fleet, chosen, step)) continue;
      const verdicts = await askAfter(asking, done, step);
      const isRejected = verdicts.some(({ verdict }) => verdict === 'rejected');
      if (chosen === undefined || !isRejected) chosen = { ...step, verdicts };
      if (!isRejected) break;
    }
    if (chosen === undefined) break;
    done.push(chosen);
    order.finish(chosen);
  }
  return done;
}

const shareStack = ({ stacks }: Fleet, one: Step, other: Step): boolean =>
  stacks.some(({ namespaces }) => namespaces.includes(one.namespace) && namespaces.includes(other.namespace));

async function askAfter(asking: Asking, done: readonly Step[], step: Step): Promise<readonly InstanceVerdict[]> {
  const stacks = asking.fleet.stacks.filter(({ namespaces }) => namespaces.includes(step.namespace));
  if (stacks.length === 0) return [];
  const changes = changesOf([...done, step]);
  const combined: InstanceVerdict[] = [];
  const settled = new Set<string>();
  for (const stack of stacks.filter(({ namespaces }) => done.some((each) => namespaces.includes(each.namespace)))) {
    const { verdicts, isExact } = await askCombined(asking, stack, changes, step);
    combined.push(...verdicts);
    for (const { lease } of isExact ? verdicts : []) settled.add(lease);
  }
  const isAllSettled = stacks.every(({ readers }) => readers.every(({ lease }) => settled.has(lease)));
  const alone = isAllSettled ? [] : await asking.askAlone(step);
  return mergedVerdicts([...combined, ...alone.filter(({ lease }) => !settled.has(lease))]);
}

/**
 * A plan holds one namespace. To ask about several, it writes into the last changed layer what the earlier ones would give. That cannot
 * express the deletion of a key from an earlier layer, or a secret; `isExact` is false if the step has one.
 */
async function askCombined(
  { latchkey, fleet, timeout }: Asking,
  { namespaces, readers }: Stack,
  changes: Changes,
  step: Step,
): Promise<{ readonly verdicts: readonly InstanceVerdict[]; readonly isExact: boolean }> {
  const layers = namespaces.slice(0, namespaces.findLastIndex((each) => changes.has(each)) + 1);
  const top = layers.at(-1) ?? step.namespace;
  const view = viewOf(fleet, layers, changes);
  const writes = new Map<string, ConfigWrite>();
  let isExact = true;
  for (const namespace of layers)
    for (const change of changes.get(namespace) ?? []) {
      const { key } = change;
      const [setting] = view.get(key);
      if (setting === undefined && namespace === top) writes.set(key, { key, delete: true });
      else if (setting !== undefined && !hasMask(setting.value)) writes.set(key, { key, value: setting.value });
      else if (namespace === step.namespace && step.changes.includes(change)) isExact = false;
    }
  try {
    const { instances } = await latchkey.config(top).plan([...writes.values()], timeout);
    return { verdicts: instances.filter(({ lease }) => readers.some((each) => each.lease === lease)), isExact };
  } catch (error) {
    // The layer's schemas or limits need not allow the values of another layer.
    const isRefused = error instanceof LatchkeyError && ['SCHEMA_VIOLATION', 'TOO_LARGE'].includes(error.code);
    return isRefused ? { verdicts: [], isExact: false } : Promise.reject(error);
  }
}

export const keysOf = ({ isWhole, changes }: Step): { readonly onlyKeys?: readonly string[] } =>
  isWhole ? {} : { onlyKeys: changes.map(({ key }) => key) };

export function fileOf(files: readonly ComparedFile[], { namespace }: Step): ComparedFile {
  const found = files.find(({ file }) => file.namespace === namespace);
  if (found === undefined) throw new Error(`no file has the namespace ${namespace}`);
  return found;
}
