// Asks the instances about every step of a sync before the first is written.
import { LatchkeyError, type ConfigWrite, type InstanceVerdict, type Latchkey } from '@latchkey/sdk';
import { hasMask, viewOf, type Changes, type Fleet, type Stack } from '../effects/fleet.js';
import { changesOf, WriteOrder, type Step } from './write-order.js';

export type CheckedStep = Step & { readonly verdicts: readonly InstanceVerdict[] };

type Asking = {
  readonly latchkey: Latchkey;
  readonly fleet: Fleet;
  readonly timeout: { readonly timeoutMs?: number };
  /** Asks about a step as if it were the only one. */
  readonly askAlone: (step: Step) => Promise<readonly InstanceVerdict[]>;
};

/** From the worst to the least telling. */
const VERDICTS: readonly InstanceVerdict['verdict'][] = ['rejected', 'silent', 'accepted', 'validated', 'unaffected'];

export const hasFailed = ({ verdict }: InstanceVerdict): boolean => verdict === 'rejected' || verdict === 'silent';

/** Where the order is free, a step that the instances reject waits for the others: it may need one, as a minimum needs its maximum. */
export async function checkedSteps(asking: Asking, changes: Changes): Promise<readonly CheckedStep[]> {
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

/** One verdict for each instance: its worst, with all of its findings. */
export function mergedVerdicts(verdicts: readonly InstanceVerdict[]): readonly InstanceVerdict[] {
  const byLease = new Map<string, InstanceVerdict>();
  for (const verdict of verdicts) {
    const known = byLease.get(verdict.lease) ?? verdict;
    const all = (list: 'unused' | 'defaulted' | 'masked'): string[] => [...new Set([...known[list], ...verdict[list]])];
    const worst = VERDICTS.indexOf(verdict.verdict) < VERDICTS.indexOf(known.verdict) ? verdict : known;
    byLease.set(verdict.lease, { ...worst, unused: all('unused'), defaulted: all('defaulted'), masked: all('masked') });
  }
  return [...byLease.values()];
}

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
