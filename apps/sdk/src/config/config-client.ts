import {
  unrevealedChanges,
  warned,
  type ConfigNote,
  type ConfigWarning,
  type RecordedChange,
  type ReviewOptions,
  type RolloutSummary,
} from '@latchkey/contracts';
import { InvalidArgumentError } from '../errors/latchkey-error.js';
import { checkConditions } from '../kv/operation.js';
import { readSnapshot } from '../kv/range-reader.js';
import { toBytes, toJsonBytes } from '../kv/text-codec.js';
import { checked, KEY_PART, NOT_UNDEFINED } from '../options/option-checks.js';
import { consistencyField, withConsistency, type ConsistencyOptions } from '../requests/read-consistency.js';
import type { RequestPort } from '../requests/request-port.js';
import type { WatchStream } from '../watch/watch-stream.js';
import type { ConfigEntry, ConfigVersion } from './config-entry.js';
import { configEntry, configValue } from './config-entry.js';
import type { ConfigChange, ConfigWatchOptions } from './config-watch.js';
import { watchConfig } from './config-watch.js';
import type { LiveConfig } from './live-config.js';
import type { LiveOptions } from './live/live-options.js';
import { openLiveConfig } from './live/open-live-config.js';
import {
  configDiff,
  hasChangeOptions,
  wireOptions,
  type ConfigChangeOptions,
  type ConfigDiff,
  type ConfigImportOptions,
  type ConfigPlan,
  type ConfigRollbackOptions,
  type ConfigUndoOptions,
  type ConfigWrite,
  type ReviewedDiff,
} from './config-changes.js';
import {
  applyWrites,
  callOptions,
  rehearseWrites,
  reviewedDiff,
  startRollout,
  type ConfigWritten,
} from './config-writer.js';
import {
  CHECK,
  type ConfigSetOptions,
  type ConfigWriteOptions,
  type DiffOptions,
  type ExportOptions,
  type RollbackOptions,
  type StatusOptions,
} from './config-options.js';
import type { ConfigParts } from './config-parts.js';
import { Rollout, type RolloutOptions, type StartedRollout } from './rollouts/rollout.js';
import { waitForInstances, type ConfigStatus, type WaitForInstancesOptions } from './rollouts/wait-for-instances.js';
import { revealRecords, type RevealOptions } from './secrets/reveal.js';
import { listedEntry, namedEntry, type MaskOptions } from './secrets/withheld.js';
import { readHistory } from './setting-history.js';

/** The options that remain when `hasChangeOptions` is false. */
const plain = (options: ConfigWriteOptions): Omit<ConfigWriteOptions, keyof ConfigChangeOptions> =>
  wireOptions(options);

export type ConfigImportResult = Omit<ReviewedDiff, 'warnings'> &
  StartedRollout & { readonly warnings: readonly string[]; readonly warningDetails?: readonly ConfigWarning[] };

type HistoryCut = { readonly revision: number; readonly purged: number };

/** One namespace of settings: JSON values under text keys. A view of the keys `config/<namespace>/…`. */
export class ConfigClient {
  readonly #keyPrefix: string;
  readonly #target: ConfigParts & { readonly namespace: string };
  private readonly requests: RequestPort;

  constructor(
    readonly namespace: string,
    private readonly parts: ConfigParts,
  ) {
    if (typeof namespace !== 'string' || namespace === '' || namespace.includes('/')) {
      throw new InvalidArgumentError('namespace must be non-empty text without a slash', {
        details: { field: 'namespace' },
      });
    }
    this.#keyPrefix = `config/${namespace}/`;
    this.#target = { ...parts, namespace };
    this.requests = parts.requests;
  }

  /**
   * Reads a setting. Returns null if it does not exist.
   * @throws LatchkeyError with the code SECRET_UNAVAILABLE for a secret, unless the call has `reveal` or `mask`
   */
  async get<Value = unknown>(
    key: string,
    options: MaskOptions & ConsistencyOptions = {},
  ): Promise<ConfigEntry<Value> | null> {
    const { reveal } = CHECK.get(options);
    const { record } = await this.requests.call({ op: 'get', key: this.#fullKey(key), ...consistencyField(options) });
    const [shown = null] = reveal === true ? await revealRecords(this.requests, [record], { reveal }) : [record];
    return shown === null ? null : namedEntry(configEntry<Value>(shown, this.#keyPrefix), options);
  }

  /** Every entry whose key begins with `prefix`, in key order, all as of one revision. */
  async getAll<Value = unknown>(
    prefix = '',
    options: MaskOptions & ConsistencyOptions = {},
  ): Promise<readonly ConfigEntry<Value>[]> {
    const { reveal } = CHECK.getAll(options);
    const { records } = await readSnapshot(withConsistency(this.requests, options), {
      prefix: this.#keyPrefix + checked('config.getAll', 'prefix', KEY_PART, prefix),
    });
    const shown = await revealRecords(this.requests, records, { reveal });
    return shown.map((record) => listedEntry(configEntry<Value>(record, this.#keyPrefix), options));
  }

  /**
   * Writes a setting.
   * @throws RevisionMismatchError when `ifRevision` is not the current one; the other errors of `apply`
   */
  async set(key: string, value: unknown, options: ConfigSetOptions = {}): Promise<ConfigWritten> {
    const { secret, replace = false, ...change } = CHECK.set(options);
    checkConditions(change);
    const write = { key, value, replace, ...(secret === undefined ? {} : { secret }) };
    const { revision, warnings, notes } =
      secret !== undefined || replace || hasChangeOptions(change)
        ? await this.#applyOne(write, change)
        : await this.requests.call({
            op: 'put',
            key: this.#fullKey(key),
            value: toJsonBytes(value),
            ...plain(change),
          });
    return { revision, ...warned(warnings, notes) };
  }

  async delete(key: string, options: ConfigWriteOptions = {}): Promise<ConfigWritten & { readonly deleted: boolean }> {
    checkConditions(options);
    options = CHECK.delete(options);
    if (hasChangeOptions(options)) {
      const { changed, ...written } = await this.#applyOne({ key, delete: true }, options);
      return { ...written, deleted: changed > 0 };
    }
    const request = { op: 'delete', range: { key: this.#fullKey(key) }, ...plain(options) } as const;
    const { revision, deleted, warnings } = await this.requests.call(request);
    return { revision, deleted: deleted > 0, ...warned(warnings) };
  }

  /**
   * Sets and deletes many entries under one revision. If any condition or schema fails, nothing is written.
   * @throws RevisionMismatchError, LockNotHeldError, SchemaViolationError; LatchkeyError with the code STRICT_REFUSED
   */
  async apply(
    writes: readonly ConfigWrite[],
    options: ConfigChangeOptions = {},
  ): Promise<ConfigWritten & { readonly changed: number }> {
    return applyWrites(this.#target, writes, CHECK.apply(options ?? {}));
  }

  /**
   * Asks the running instances what the writes would do, and stores nothing. A rejection is part of the result. With
   * `check: false` it asks no instance, and is a dry run.
   * @throws the errors of `apply`
   */
  async plan(
    writes: readonly ConfigWrite[],
    options: ConfigChangeOptions & Omit<ReviewOptions, 'dryRun'> = {},
  ): Promise<ConfigPlan> {
    options = CHECK.plan(options);
    return {
      warnings: [],
      instances: [],
      accepted: options.check === false,
      ...(await rehearseWrites(this.#target, writes, { check: true, ...options })),
    };
  }

  /**
   * Has every running instance check the writes, tries them on more and more canaries, and then stores them under one revision. With
   * `stages: []` they are stored right after the check. Resolves when the roll-out has started; `done()` waits for its end.
   * @throws the errors of `apply`; LatchkeyError with the code NO_INSTANCES, or CONFLICT while another roll-out runs in the namespace
   */
  async rollout(writes: readonly ConfigWrite[], options: RolloutOptions): Promise<Rollout> {
    return startRollout(this.#target, writes, CHECK.rollout(options));
  }

  /** The roll-out with this id, or the newest of the namespace. Null if there is none, or it is no longer kept. */
  async getRollout(id?: number): Promise<Rollout | null> {
    const { namespace } = this;
    const { rollout } = await this.requests.call({
      op: 'rolloutStatus',
      namespace,
      ...(id === undefined ? {} : { id }),
    });
    return rollout === null ? null : new Rollout(namespace, rollout.id, this.parts);
  }

  /** The running roll-out and the recent ones, newest first. */
  async rollouts(): Promise<readonly RolloutSummary[]> {
    return (await this.requests.call({ op: 'rolloutList', namespace: this.namespace })).rollouts;
  }

  /** Which instances read this namespace with `live`, and whether they use its present settings. */
  async status(options: StatusOptions = {}): Promise<ConfigStatus> {
    const { ask } = CHECK.status(options);
    return this.requests.call({ op: 'configStatus', namespace: this.namespace, ...(ask === false && { ask }) });
  }

  /**
   * Waits until every instance that reads what the write with this revision changed has accepted it. Returns those instances, which
   * may be none.
   * @throws NotAcceptedError; UnavailableError if an outage lasts for `timeoutMs`; the signal's reason
   */
  waitForInstances(revision: number, options: WaitForInstancesOptions = {}): Promise<ConfigStatus> {
    return waitForInstances(this.parts, { namespace: this.namespace, revision }, options);
  }

  /** Every version that is still kept, oldest first. */
  async history<Value = unknown>(key: string, options: RevealOptions = {}): Promise<readonly ConfigVersion<Value>[]> {
    return readHistory<Value>(this.requests, this.#fullKey(key), CHECK.history(options));
  }

  /**
   * Makes the value as of `toRevision` current again, as a new revision; deletes the entry if it did not exist then.
   * @throws CompactedError when that revision is gone; SchemaViolationError
   */
  async rollback(key: string, options: RollbackOptions): Promise<ConfigWritten & StartedRollout> {
    options = CHECK.rollback(options);
    const fullKey = this.#fullKey(key);
    const { revision, rollout, warnings, notes } = await this.rollbackAll({
      ...options,
      key: fullKey.slice(this.#keyPrefix.length),
    });
    return { revision, ...warned(warnings, notes), ...(rollout === undefined ? {} : { rollout }) };
  }

  /**
   * Restores the namespace, or a part of it, as one new revision. Entries that did not exist then are deleted. Secrets stay as they are.
   * @throws CompactedError when the history of any entry does not reach back that far; SchemaViolationError
   */
  async rollbackAll(options: ConfigRollbackOptions): Promise<ReviewedDiff & StartedRollout> {
    options = CHECK.rollbackAll(options);
    const request = { ...wireOptions(options), op: 'configRollback', namespace: this.namespace } as const;
    return reviewedDiff(this.#target, options, await this.requests.call(request, callOptions(this.parts, options)));
  }

  /**
   * Restores the entries that one change replaced, as one new revision. Other entries stay as they are. A secret needs its `key`.
   * @throws RevisionMismatchError if one of them has changed since; CompactedError if its earlier value is gone; SchemaViolationError
   */
  async undo(
    options: ConfigUndoOptions = {},
  ): Promise<ReviewedDiff & StartedRollout & { readonly undone: RecordedChange }> {
    options = CHECK.undo(options);
    const request = { ...wireOptions(options), op: 'configUndo', namespace: this.namespace } as const;
    const { rollout: _rollout, strict: _strict, ...lookUp } = request;
    const isNamed = options.revision !== undefined || options.dryRun === true;
    const lookingUp = isNamed ? null : this.requests.submit({ ...lookUp, dryRun: true });
    const last = lookingUp && { revision: (await lookingUp.result).undone.revision };
    const place = lookingUp && { inPlaceOf: lookingUp.id };
    const result = await this.requests.call({ ...request, ...last }, { ...callOptions(this.parts, options), ...place });
    return { ...reviewedDiff(this.#target, options, result), undone: result.undone };
  }

  /** How the entries differ between two revisions. `toRevision` defaults to now. */
  async diff(options: DiffOptions): Promise<ConfigDiff> {
    const { reveal, ...span } = CHECK.diff(options);
    const result = await this.requests.call({ ...span, op: 'configDiff', namespace: this.namespace });
    if (!reveal) return configDiff({ ...result, changes: unrevealedChanges(result) });
    const sides = result.changes.flatMap(({ key, before, after }) =>
      [before, after].flatMap((value) => (value === null ? [] : [{ key: this.#keyPrefix + key, value }])),
    );
    return configDiff(result, await revealRecords(this.requests, sides, { reveal }));
  }

  /**
   * Drops the past versions of one entry, or of all. Current values stay. `notes` name the plain copies of secrets that remain.
   * A purged value stays readable by its revision until `kv.compact`, and may remain in stores and backups after that.
   * @throws LatchkeyError with the code NOT_FOUND if the name has neither a setting nor a history
   */
  async purgeHistory(key?: string): Promise<HistoryCut & { readonly notes?: readonly ConfigNote[] }> {
    if (arguments.length > 0) checked('config.purgeHistory', 'key', NOT_UNDEFINED, key);
    return this.requests.call({ op: 'configPurge', namespace: this.namespace, ...(key === undefined ? {} : { key }) });
  }

  /** Sets how many versions of each entry this namespace keeps; 100 by default. */
  async setRetention(options: { readonly versions: number }): Promise<HistoryCut> {
    return this.requests.call({ ...CHECK.setRetention(options), op: 'configRetention', namespace: this.namespace });
  }

  /**
   * Requires the value of each key that starts with `prefix` to match a JSON Schema. Null removes the schema.
   * @throws SchemaViolationError listing the present values that break it
   */
  async setSchema(prefix: string, schema: object | boolean | null): Promise<{ readonly revision: number }> {
    return this.requests.call({
      op: 'configSetSchema',
      namespace: this.namespace,
      prefix,
      schema: schema === null ? null : toJsonBytes(schema),
    });
  }

  async schemas(): Promise<readonly { readonly prefix: string; readonly schema: unknown }[]> {
    const { schemas } = await this.requests.call({ op: 'configSchemas', namespace: this.namespace });
    return schemas.map(({ prefix, schema }) => ({ prefix, schema: configValue(schema) }));
  }

  /**
   * Imports a JSON, YAML, .env, .properties or TOML file as one atomic change. Pass bytes to have the encoding detected.
   * `warnings` are sentences, and `warningDetails` the same with their codes and keys.
   */
  async import(content: string | Uint8Array, options: ConfigImportOptions): Promise<ConfigImportResult> {
    const request = {
      ...wireOptions(CHECK.import(options)),
      op: 'configImport',
      namespace: this.namespace,
      content: toBytes(content),
    } as const;
    const {
      warnings,
      warningDetails: details,
      ...result
    } = await this.requests.call(request, callOptions(this.parts, options));
    const warningDetails = details ?? warnings.map((message): ConfigWarning => ({ code: 'FILE', keys: [], message }));
    return {
      ...reviewedDiff(this.#target, options, { ...result, warnings: warningDetails }),
      warnings,
      ...(warnings.length > 0 && { warningDetails }),
    };
  }

  /** The namespace, or the entries under `prefix`, as the text of a file; JSON by default. With `reveal`, it lists its secrets, so that an import keeps them secret. */
  async export(options: ExportOptions = {}): Promise<string> {
    const request = { format: 'json', ...CHECK.export(options ?? {}), op: 'configExport' } as const;
    return (await this.requests.call({ ...request, namespace: this.namespace })).text;
  }

  /** Every change below `prefix`, once, in order, without a gap; see `ConfigChange` for `reset`. */
  watch<Value = unknown>(prefix = '', options: ConfigWatchOptions = {}): WatchStream<ConfigChange<Value>> {
    checked('config.watch', 'prefix', KEY_PART, prefix);
    const { requests, watches } = this.parts;
    return watchConfig<Value>({ requests, watches, keyPrefix: this.#keyPrefix, prefix, options: CHECK.watch(options) });
  }

  /**
   * The value at `path`, overlaid with the settings below `path/`, as one object that keeps itself up to date. A path that ends with a slash
   * takes only the settings below it, and '' the whole namespace. Resolves when it has its first value.
   * The object tells the cluster which settings it accepts, and takes part in checks and roll-outs.
   * @throws SchemaViolationError if the first value is invalid; HookError if `apply` fails for it
   */
  live<Value extends object>(path: string, options: LiveOptions<Value> = {}): Promise<LiveConfig<Value>> {
    return openLiveConfig<Value>({ ...this.parts, namespaces: [this.namespace], path, options });
  }

  #applyOne(write: ConfigWrite, { ifRevision, ...options }: ConfigWriteOptions): ReturnType<ConfigClient['apply']> {
    return this.apply([ifRevision === undefined ? write : { ...write, ifRevision }], options);
  }

  /** Adds the namespace's prefix. It checks the type, because concatenation would turn a missing key into "undefined". */
  #fullKey(key: string): string {
    if (typeof key === 'string' || Number.isFinite(key)) return this.#keyPrefix + key;
    throw new InvalidArgumentError(`key must be a string, not ${typeof key}`, { details: { field: 'key' } });
  }
}
