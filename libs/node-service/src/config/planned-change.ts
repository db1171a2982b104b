import { createHash } from 'node:crypto';
import { InvalidRequest, parseRequest, type ConfigDiffResult, type RequestOf } from '@latchkey/contracts';
import { settingValuesOf, type CommandOrigin, type ConfigChangeCommand } from '@latchkey/state-machine';
import { WireError } from '../wire/wire-error.js';
import { changeCommandOf } from './config-command.js';
import { commit, untilUndisturbed, type ConfigParts } from './config-parts.js';
import { differences, snapshotAt, type Scope, type Snapshot } from './snapshots.js';
import { rolloutCommandOf, startRollout } from '../rollouts/start-rollout.js';

export const SHOWN_KEY_CHARACTERS = 80;

type PlannedRequest = (RequestOf<'configRollback'> | RequestOf<'configImport'> | RequestOf<'configUndo'>) & Scope;

export type Plan = {
  readonly request: PlannedRequest;
  readonly origin: CommandOrigin;
  /** The scope must equal the target afterwards, so a concurrent write to any key in it requires a new attempt. */
  readonly isExact: boolean;
  readonly targetOf: (current: Snapshot) => Snapshot | Promise<Snapshot>;
  /** The request may contain the plain text of secrets. */
  readonly mayHoldSecrets?: boolean;
  /** The revision at which each key must still be; 0 if it must not exist. */
  readonly ifRevisions?: ReadonlyMap<string, number>;
};

/** Writes the difference between the present settings and a target, under one revision. @throws WireError */
export function applyPlan(parts: ConfigParts, plan: Plan): Promise<ConfigDiffResult> {
  const { request, origin, isExact, targetOf } = plan;
  return untilUndisturbed(async () => {
    const { revision } = parts.reader;
    const current = await snapshotAt(parts, request, revision);
    const changes = differences(current, await targetOf(current));
    const command = commandOf(parts, plan, changes);
    if (request.dryRun === true) {
      const [check] = await parts.checker.check([settingValuesOf(command)]);
      if (check?.verdict === 'invalid') throw new WireError(check.error());
      return { revision, changes };
    }
    const count = current.size - changes.filter(({ before }) => before !== null).length;
    const planned = { ...command, basis: isExact ? { revision, count } : null, requestHash: hashOf(parts, plan) };
    if (request.rollout !== undefined) {
      const started = await startRollout(parts, rolloutCommandOf(planned, request.rollout), origin);
      return started === null ? null : { ...started, changes };
    }
    const outcome = await commit(parts, planned, origin);
    if (outcome === null) return null;
    if (outcome.count === 0) return { revision: outcome.revision, changes: [] };
    if (outcome.revision > revision) return { revision: outcome.revision, changes };
    // A repeated request: report what the first attempt changed, if that can still be read.
    const first = Promise.all([
      snapshotAt(parts, request, outcome.revision - 1),
      snapshotAt(parts, request, outcome.revision),
    ]);
    return {
      revision: outcome.revision,
      changes: await first.then(
        (pair) => differences(...pair),
        () => [],
      ),
    };
  });
}

/** Held to the same limits as a change that a client sends. */
function commandOf(
  { limits }: ConfigParts,
  { request, ifRevisions }: Plan,
  planned: ConfigDiffResult['changes'],
): ConfigChangeCommand {
  // A rollback or undo may restore a version from before the setting became a secret.
  const intent = 'content' in request ? {} : { secret: false };
  const changes = planned.map(({ key, after }) => {
    const ifRevision = ifRevisions?.get(key);
    return { key, value: after, ...intent, ...(ifRevision === undefined ? {} : { ifRevision }) };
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
