import type {
  ChangeContext,
  ConfigNote,
  ReviewOptions,
  CONFIG_OPERATIONS,
  OperationName,
  RequestOf,
  ResultOf,
  SYNC_OPERATIONS,
} from '@latchkey/contracts';
import { onlyRevision, warned } from '@latchkey/contracts';
import { oneStep, schedulerOf } from '@latchkey/scheduler';
import {
  ADMIN_ONLY,
  prefixRange,
  queueNeed,
  type ChangeCommand,
  type Need,
  type Outcome,
} from '@latchkey/state-machine';
import { throwIfDenied } from '../auth/denials.js';
import { withoutRetry } from '../auth/principal.js';
import type { Handlers, RunHandler } from './handler.js';
import type { RunCall } from '../call/call.js';
import { keysInUse, reencrypt } from '../config/edits/key-rotation.js';
import { concealed, restorable } from '../config/secrets/past-secrets.js';
import { revealSecrets } from '../config/secrets/reveal.js';
import { bytesOfText } from '../wire/key-text.js';
import { wireError } from '../wire/wire-error.js';
import { asUndoOf, changeCommandOf, settingKey } from '../config/settings/config-command.js';
import type { ConfigParts } from '../config/commit/config-parts.js';
import { exportFile, importFile } from '../config/edits/import-export.js';
import { applyWrites } from '../config/planner/apply-writes.js';
import { applyPlan } from '../config/planner/planned-change.js';
import { purge } from './purge.js';
import { rollBackKey } from '../config/undo/roll-back-key.js';
import { refuseNeighbours } from '../config/undo/rollback-scope.js';
import { withinNamespace } from '../config/settings/schema-findings.js';
import { setSchema } from '../config/edits/set-schema.js';
import {
  isConditionalChange,
  isConditionalSetting,
  settingCommandOf,
  settingResult,
} from '../config/edits/set-setting.js';
import { refuseUnknownName, differences, snapshotAt, type Snapshot } from '../config/settings/snapshots.js';
import { syncFile } from '../config/sync/sync-file.js';
import { planFolder, syncFolder } from '../config/sync/sync-folder.js';
import { refuseHalfRollback } from '../config/undo/rest-of-commit.js';
import { undoAll } from '../config/undo/undo-all.js';
import { undoChange } from '../config/undo/undo-change.js';
import { maskedChanges } from '../config/secrets/masked-changes.js';

/** How many large requests may run at once. Each may hold a whole namespace in memory. */
export const MAX_RUNNING_REQUESTS = 16;

type Work<Name extends OperationName> = (
  parts: ConfigParts,
  request: RequestOf<Name>,
  call: RunCall,
) => Promise<ResultOf<Name>>;

const onNamespace = (
  namespace: string,
  ...permissions: readonly ('read' | 'write' | 'reveal' | 'plan')[]
): readonly Need[] => permissions.map((permission) => ({ permission, range: prefixRange(settingKey(namespace)) }));

/**
 * The permissions that a planned change needs. It includes `read`, because the response shows the replaced values. A
 * refusal may come before the command, so the lock is authorized here too.
 */
function plannedChange({
  namespace,
  dryRun,
  check,
  ifLockHeld,
}: ChangeContext & ReviewOptions & { readonly namespace: string }): readonly Need[] {
  if (dryRun === true) return onNamespace(namespace, check === true ? 'plan' : 'read');
  const needs = onNamespace(namespace, 'read', 'write');
  return ifLockHeld === undefined ? needs : [...needs, queueNeed('read', 'locks', bytesOfText(ifLockHeld.name))];
}

const readsFiles = ({ files }: Pick<RequestOf<'configFolderPlan'>, 'files'>): readonly Need[] =>
  files.flatMap(({ namespace }) => onNamespace(namespace, 'read'));

const historyCut = (outcome: Outcome): ResultOf<'configRetention'> | null =>
  outcome.type === 'configChanged' ? { revision: outcome.revision, purged: outcome.count } : null;

const rollBack: RunHandler<'configRollback'>['run'] = async (parts, request, call) => {
  const { key } = request;
  if (key === undefined) return limited<'configRollback'>(rollBackAll)(parts, request, call);
  const run = (config: ConfigParts) => rollBackKey(config, { ...request, key }, call);
  if (request.check === true) return limited<'configRollback'>(run)(parts, request, call);
  await parts.readBarrier();
  throwIfDenied(call.guard.denial());
  return run(parts.config);
};

export const CONFIG_HANDLERS = {
  configSet: {
    toCommand: settingCommandOf,
    toResult: settingResult,
    isConditional: isConditionalSetting,
    settingsOf: (request) => ({
      namespace: request.namespace,
      writes: [{ ...request, ifRevision: request.precondition && onlyRevision(request.precondition) }],
    }),
  },
  configChange: {
    toCommand: (request) => changeCommandOf(request),
    toResult: (outcome) =>
      outcome.type === 'configChanged' ? { revision: outcome.revision, changed: outcome.count } : null,
    isConditional: isConditionalChange,
    settingsOf: ({ namespace, changes }) => ({ namespace, writes: changes }),
  },
  configApply: { needs: plannedChange, run: limited<'configApply'>(applyWrites) },
  configPurge: { needs: ({ namespace }) => onNamespace(namespace, 'write'), run: purge },
  configRetention: {
    toCommand: ({ namespace, versions }) => ({
      type: 'configRetention',
      prefix: settingKey(namespace),
      keptVersions: versions,
    }),
    toResult: historyCut,
  },
  configDiff: { needs: ({ namespace }) => onNamespace(namespace, 'read'), run: largeRead<'configDiff'>(diff) },
  configRollback: { needs: plannedChange, run: rollBack },
  configUndo: {
    needs: plannedChange,
    run: limited<'configUndo'>((parts, request, call) =>
      (request.all === true ? undoAll : undoChange)(parts, request, call),
    ),
  },
  configImport: {
    needs: plannedChange,
    run: limited<'configImport'>(importFile),
  },
  configSync: { needs: plannedChange, run: limited<'configSync'>(syncFile) },
  // Their commands need `plan` or `write`, and only on the namespaces that change.
  configFolderPlan: { needs: readsFiles, run: limited<'configFolderPlan'>(planFolder) },
  configFolderSync: { needs: readsFiles, run: limited<'configFolderSync'>(syncFolder) },
  configExport: {
    needs: ({ namespace, reveal }) => onNamespace(namespace, reveal === true ? 'reveal' : 'read'),
    run: largeRead<'configExport'>(exportFile),
  },
  configSetSchema: {
    // Whether a pattern is accepted tells something about the secrets under it.
    needs: ({ namespace }) => onNamespace(namespace, 'write', 'reveal'),
    run: limited<'configSetSchema'>((parts, request, { origin }) => setSchema(parts, request, origin)),
  },
  configSchemas: {
    needs: ({ namespace }) => onNamespace(namespace, 'read'),
    run: largeRead<'configSchemas'>(listSchemas),
  },
  configReveal: {
    needs: ({ namespace }) => onNamespace(namespace, 'reveal'),
    // Not limited: it reads no state, and a whole fleet may send it when a secret changes.
    run: async ({ clock, config }, request) => schedulerOf(clock).share(revealSecrets(config.sealer, request)),
  },
  secretKeys: { needs: () => ADMIN_ONLY, run: limited<'secretKeys'>(keysInUse) },
  secretReencrypt: {
    needs: () => ADMIN_ONLY,
    run: limited<'secretReencrypt'>((parts, _request, { origin }) => reencrypt(parts, withoutRetry(origin))),
  },
} satisfies Handlers<typeof CONFIG_OPERATIONS & typeof SYNC_OPERATIONS>;

/**
 * Wraps work that reads many settings: limits how many such requests run at once, and runs each after a read barrier.
 */
function limited<Name extends OperationName>(work: Work<Name>): RunHandler<Name>['run'] {
  return async ({ config, readBarrier }, request, call) => {
    if (config.running.count >= MAX_RUNNING_REQUESTS)
      throw wireError(
        'OVERLOADED',
        `this node runs its limit of ${MAX_RUNNING_REQUESTS} diffs, rollbacks, imports, exports and schema requests; retry later`,
      );
    config.running.count += 1;
    try {
      await readBarrier();
      throwIfDenied(call.guard.denial());
      return await work(config, request, call);
    } finally {
      config.running.count -= 1;
    }
  };
}

/** Like `limited`, but also refused while the client leaves too many responses unread. */
function largeRead<Name extends OperationName>(work: Work<Name>): RunHandler<Name>['run'] {
  const run = limited<Name>(work);
  return (parts, request, call) => {
    call.sink.unread?.assertRoom();
    return run(parts, request, call);
  };
}

async function diff(parts: ConfigParts, request: RequestOf<'configDiff'>): Promise<ResultOf<'configDiff'>> {
  const { revision } = parts.reader;
  const pair = await Promise.all([
    snapshotAt(parts, request, request.fromRevision, concealed),
    snapshotAt(parts, request, request.toRevision ?? revision, concealed),
  ]);
  const changes = await schedulerOf(parts.clock).run(oneStep(() => differences(...pair)));
  const shown = await schedulerOf(parts.clock).run(maskedChanges(parts, settingKey(request.namespace), changes));
  const masked = shown.filter((change, index) => change !== changes[index]);
  return { revision, changes, ...(masked.length > 0 && { masked }) };
}

async function rollBackAll(
  parts: ConfigParts,
  request: RequestOf<'configRollback'>,
  call: RunCall,
): Promise<ResultOf<'configRollback'>> {
  const target = await snapshotAt(parts, request, request.toRevision);
  const { prefix = '' } = request;
  if (target.size === 0) refuseUnknownName(parts.reader, request);
  const names = (key: string): boolean => key.startsWith(prefix);
  let spared: readonly ConfigNote[] = [];
  const targetOf = async (current: Snapshot): Promise<Snapshot> => {
    const restored = await schedulerOf(parts.clock).run(restorable(parts, request, current, target));
    spared = restored.notes;
    const changes = differences(current, restored.target);
    refuseNeighbours(request, [...current.keys(), ...target.keys()], changes);
    await schedulerOf(parts.clock).run(refuseHalfRollback(parts.reader, request, changes, call.guard.may));
    return restored.target;
  };
  // A partial rollback knowingly leaves later changes, also those that hide what it restores.
  const hiddenSince = request.partial === true ? parts.reader.revision : request.toRevision;
  const toProposal = async (command: ChangeCommand): Promise<ChangeCommand> => asUndoOf(command, hiddenSince);
  const result = await applyPlan(parts, { request, call, isExact: true, targetOf, names, toProposal });
  return { ...result, ...warned([], [...(result.notes ?? []), ...spared]) };
}

async function listSchemas(
  parts: ConfigParts,
  request: RequestOf<'configSchemas'>,
): Promise<ResultOf<'configSchemas'>> {
  const { revision, configSchemas } = parts.reader;
  const stored = configSchemas
    .all()
    .filter(({ prefix, isCandidate }) => !isCandidate && prefix.startsWith(settingKey(request.namespace)));
  const schemas = await schedulerOf(parts.clock).run(
    oneStep(() =>
      stored.map(({ prefix, schema }) => ({
        prefix: withinNamespace(prefix),
        schema: Buffer.from(schema, 'latin1'),
      })),
    ),
  );
  return { revision, schemas: schemas.sort((a, b) => (a.prefix < b.prefix ? -1 : 1)) };
}
