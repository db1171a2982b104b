import { createHash } from 'node:crypto';
import { InvalidRequest, parseRequest, type ConfigDiffResult, type RequestOf } from '@latchkey/contracts';
import { eachInSteps, oneStep, schedulerOf } from '@latchkey/scheduler';
import { type ChangeCommand, type ConfigChangeCommand } from '@latchkey/state-machine';
import type { RunCall } from '../../call/call.js';
import { WireError } from '../../wire/wire-error.js';
import { changeCommandOf } from '../settings/config-command.js';
import { commit, untilUndisturbed, type ConfigParts } from '../commit/config-parts.js';
import { changesAt, differences, snapshotAt, type Scope, type Snapshot } from '../settings/snapshots.js';
import type { SettingsWrite } from './review.js';
import type { Write } from '../settings/shadows.js';
import { contestedWrites, submit } from './submit.js';

export const SHOWN_KEY_CHARACTERS = 80;

type PlannedRequest = (RequestOf<'configRollback'> | RequestOf<'configImport'> | RequestOf<'configUndo'>) & Scope;

export type Plan = {
  readonly request: PlannedRequest;
  readonly call: RunCall;
  /** The scope must equal the target afterwards, so a concurrent write to any key in it requires a new attempt. */
  readonly isExact: boolean;
  readonly targetOf: (current: Snapshot) => Snapshot | Promise<Snapshot>;
  /** Whether the request decides the value of a key, even if that stays as it is. */
  readonly names: (key: string) => boolean;
  /** Replaces the command that stores the change or starts its roll-out. */
  readonly toProposal?: (command: ChangeCommand) => Promise<ChangeCommand>;
  readonly fileWarnings?: readonly string[];
  /** The request may contain the plain text of secrets. */
  readonly mayHoldSecrets?: boolean;
  /** The revision at which each key must still be; 0 if it must not exist. */
  readonly ifRevisions?: ReadonlyMap<string, number>;
};

/** Writes the difference between the present settings and a target, under one revision. @throws WireError */
export function applyPlan(parts: ConfigParts, plan: Plan): Promise<ConfigDiffResult> {
  const { request, call, isExact, targetOf, names, toProposal, fileWarnings = [] } = plan;
  const { namespace } = request;
  return untilUndisturbed(async () => {
    const { revision } = parts.reader;
    const current = await snapshotAt(parts, request, revision);
    const target = await targetOf(current);
    const changes = await schedulerOf(parts.clock).run(oneStep(() => differences(current, target)));
    const changed = new Set(changes.map(({ key }) => key));
    const isKept = (key: string): boolean => names(key) && !changed.has(key);
    const kept: Write[] = [];
    await schedulerOf(parts.clock).run(eachInSteps(target, ([key, value]) => isKept(key) && kept.push({ key, value })));
    const isDirect = request.rollout === undefined && request.dryRun !== true;
    const contested = isDirect ? contestedWrites(parts, namespace, isKept) : [];
    const written = [...changes, ...contested.map(({ key }) => ({ key, after: current.get(key) ?? null }))];
    const count = current.size - written.filter(({ key }) => current.has(key)).length;
    const command = {
      ...commandOf(parts, plan, written),
      basis: isExact ? { revision, count } : null,
      requestHash: hashOf(parts, plan),
    };
    const settingsOf = (list: ConfigDiffResult['changes']): SettingsWrite => {
      const writes = list.map(({ key, after }) => ({ key, value: after }));
      return { namespace, writes, kept, fileWarnings };
    };
    const store = async (): Promise<ConfigDiffResult | null> => {
      const outcome = await commit(parts, toProposal ? await toProposal(command) : command, call.origin);
      if (outcome === null) return null;
      if (outcome.count === 0) return { revision: outcome.revision, changes: [] };
      const isRepeat = outcome.revision <= revision;
      return {
        revision: outcome.revision,
        changes: isRepeat ? await changesAt(parts, request, outcome.revision) : changes,
      };
    };
    return submit(parts, {
      request,
      call,
      settings: settingsOf(changes),
      settingsOf,
      changes,
      command,
      names,
      store,
      toProposal,
    });
  });
}

/** Builds the command for a planned change, under the same limits as a change that a client sends. */
export function commandOf(
  { limits }: ConfigParts,
  { request, ifRevisions }: Pick<Plan, 'request' | 'ifRevisions'>,
  planned: readonly { readonly key: string; readonly after: Uint8Array | null }[],
): ConfigChangeCommand {
  const changes = planned.map(({ key, after }) => {
    const ifRevision = ifRevisions?.get(key);
    return { key, value: after, ...(ifRevision === undefined ? {} : { ifRevision }) };
  });
  const checked = parseRequest({ op: 'configChange', namespace: request.namespace, changes }, limits);
  if (!(checked instanceof InvalidRequest)) return changeCommandOf({ ...request, changes }, request.prefix);
  const message = checked.body.message.replace(
    /^changes\[(\d+)\]\.(\w+)/,
    (_, index: string, part: string) =>
      `the ${part} of ${JSON.stringify(changes[Number(index)]?.key.slice(0, SHOWN_KEY_CHARACTERS))}`,
  );
  throw new WireError({ ...checked.body, message });
}

function hashOf({ sealer }: ConfigParts, { request, mayHoldSecrets }: Plan): string {
  const hash = createHash('sha256')
    .update(JSON.stringify({ ...request, content: null }))
    .update('content' in request ? request.content : '')
    .digest('hex');
  return mayHoldSecrets === true ? sealer.fingerprint(hash) : hash;
}
