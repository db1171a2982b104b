import type { ConfigClient, ConfigPlan, ConfigWarning, ConfigWrite, Rollout, RolloutPlan } from '@latchkey/sdk';
import type { Random } from '../../../simulator/world/random.js';
import { SERVICE_NAMES } from './application.js';
import type { Markers } from './callers.js';
import {
  changesOf,
  describeWrites,
  isBelow,
  isWithin,
  LEAVES,
  leavesOf,
  OBJECT_KEYS,
  withValue,
  writesTo,
} from './settings.js';
import type { Setting, Settings, Value, Writes } from './settings.js';

export const KINDS = [
  'set',
  'replace',
  'delete',
  'apply',
  'import',
  'prune',
  'rollback',
  'rollbackAll',
  'undo',
] as const;
export type Kind = (typeof KINDS)[number];

const PLACEHOLDER = '<latchkey:secret>';
/** Endings that make a text fail in some hooks only. A roll-out gets more of them, because they pass its first check. */
const HIDDEN_FLAWS = ['legacy', 'legacy', 'legacy', ...SERVICE_NAMES.map((name) => `breaks-${name}`)];
const FLAWS = ['invalid', 'invalid', 'invalid', 'offSchema', 'offSchema', ...HIDDEN_FLAWS];

export type SendOptions = { readonly strict?: true; readonly force?: boolean; readonly rollout?: RolloutPlan };
export type Sent = {
  readonly revision?: number;
  readonly warnings?: readonly ConfigWarning[] | undefined;
  readonly notes?: ConfigPlan['notes'];
  readonly rollout?: Rollout | null;
};
export type Prediction = Pick<ConfigPlan, 'changes'> &
  Pick<Sent, 'warnings'> &
  Partial<Pick<ConfigPlan, 'instances' | 'accepted'>>;

/** One write: what its author means by it, and the calls that plan and make it. */
export type Intent = {
  readonly kind: Kind;
  readonly text: string;
  /** Every key that it names, with what it must hold afterwards. */
  readonly writes: Writes;
  /** It also speaks for the keys that it lacks below this one; '' for the whole namespace. */
  readonly scope: string | null;
  /** Of an import: keys for which the file has only the placeholder of a secret. */
  readonly placeholders: readonly string[];
  readonly plan: (config: ConfigClient) => Promise<Prediction>;
  readonly send: (config: ConfigClient, options: SendOptions) => Promise<Sent>;
};

/** The inputs for generating an intent: the state of a namespace and the sources of random values. */
export type IntentContext = {
  readonly random: Random;
  readonly markers: Markers;
  readonly settings: Settings;
  /** Oldest first; the last is the present. */
  readonly history: readonly { readonly revision: number; readonly settings: Settings }[];
  readonly schemaPrefixes: ReadonlySet<string>;
  /** Earlier exports, also of the other namespace. */
  readonly files: readonly string[];
  readonly isForRollout?: boolean;
};

const DRY_RUN = { dryRun: true, check: true } as const;

/** Secrets lie at and below `db`. Only a direct write changes them here; `test/e2e/secrets` has the other histories. */
export function drawIntent(context: IntentContext): Intent {
  const { settings, history } = context;
  const hasHadSecret = history.some((past) => [...past.settings.values()].some(({ secret }) => secret));
  for (;;) {
    const intent = drawAnyIntent(context);
    const isNamed = ['set', 'delete', 'apply'].includes(intent.kind);
    const changed = [...changesOf(settings, intent.writes).keys()];
    const isNearSecret = hasHadSecret && !isNamed && changed.some((key) => isWithin(key, 'db'));
    // The rollback of a name that never had a setting is refused.
    const isKnown = (past: (typeof history)[number]): boolean =>
      intent.kind === 'rollback'
        ? [...intent.writes.keys()].some((key) => past.settings.has(key))
        : past.settings.size > 0;
    if (intent.kind.startsWith('rollback') && !history.some(isKnown)) continue;
    if (!isNearSecret && intent.placeholders.every((key) => settings.has(key))) return intent;
  }
}

function drawAnyIntent(context: IntentContext): Intent {
  const { random, files, history } = context;
  const kind = random.pick([...KINDS, 'set', 'set', 'apply'] as const);
  if (kind === 'import' || kind === 'prune') {
    const file = files.length > 0 && random.chance(0.4) ? random.pick(files) : drawFile(context);
    return importOf(context, file, kind);
  }
  if (kind !== 'rollback' && kind !== 'rollbackAll' && kind !== 'undo') return drawDirect(context, kind);
  return history.length > 1 ? drawReturn(context, kind) : drawDirect(context, 'apply');
}

function drawValue({ random, markers, isForRollout = false }: IntentContext, key: string): Value {
  const flaw = (): string =>
    isForRollout && random.chance(0.35) ? random.pick(HIDDEN_FLAWS) : random.chance(0.08) ? random.pick(FLAWS) : '';
  const text = (): string => markers.next() + flaw();
  if (LEAVES.includes(key)) return text();
  const leaves = random.shuffled(leavesOf(key)).slice(0, random.integer(1, key === '' ? 5 : 3));
  const object = leaves.reduce<unknown>(
    (root, leaf) => withValue(root, leaf.slice(key.length).replace(/^\//, ''), text()),
    {},
  );
  return Object(object);
}

const drawFile = (context: IntentContext): string => JSON.stringify(drawValue(context, ''));

function drawKey({ random, settings }: IntentContext, storedChance: number): string {
  if (settings.size > 0 && random.chance(storedChance)) return random.pick([...settings.keys()]);
  return random.pick(random.chance(0.3) ? OBJECT_KEYS : LEAVES);
}

function drawSetting(context: IntentContext, key: string): Setting {
  const { random, settings } = context;
  const held = settings.get(key);
  if (held?.secret === false && random.chance(0.15)) return held;
  return {
    value: drawValue(context, key),
    secret: random.chance(key === 'db/password' ? 0.8 : key === 'db' ? 0.2 : 0),
  };
}

function drawDirect(context: IntentContext, kind: 'set' | 'replace' | 'delete' | 'apply'): Intent {
  const { random, settings } = context;
  const named = new Map<string, Setting | null>();
  for (let left = kind === 'apply' ? random.integer(2, 4) : 1; left > 0; left -= 1) {
    const deletes = kind === 'delete' || (kind === 'apply' && random.chance(0.25));
    const key = kind === 'replace' ? random.pick(OBJECT_KEYS) : drawKey(context, deletes ? 0.8 : 0.3);
    named.set(key, deletes ? null : drawSetting(context, key));
  }
  const optionsOf = (key: string, { secret }: Setting): { secret?: boolean; replace?: true } => ({
    ...(isWithin(key, 'db') ? { secret } : {}),
    ...(kind === 'replace' ? { replace: true } : {}),
  });
  const list = Array.from(named, ([key, setting]): ConfigWrite =>
    setting === null ? { key, delete: true } : { key, value: setting.value, ...optionsOf(key, setting) },
  );
  const [[key, setting] = ['', null]] = named;
  const replaced = kind === 'replace' ? [...settings.keys()].filter((each) => isBelow(each, key)) : [];
  return {
    kind,
    text: `${kind} ${describeWrites(named)}`,
    writes: new Map([...replaced.map((each) => [each, null] as const), ...named]),
    scope: kind === 'replace' ? key : null,
    placeholders: [],
    plan: (config) => config.plan(list),
    send: async (config, { rollout: plan, ...options }) => {
      if (plan !== undefined) {
        const rollout = await config.rollout(list, { ...plan, ...options });
        return { rollout, warnings: rollout.warnings };
      }
      if (kind === 'apply') return config.apply(list, options);
      if (setting === null) return config.delete(key, options);
      return config.set(key, setting.value, { ...optionsOf(key, setting), ...options });
    },
  };
}

function drawReturn(context: IntentContext, kind: 'rollback' | 'rollbackAll' | 'undo'): Intent {
  const { random, settings, history } = context;
  const { revision: toRevision, settings: past } = random.pick(kind === 'undo' ? history.slice(-2, -1) : history);
  const all = writesTo(past, settings);
  const common = { kind, scope: kind === 'rollbackAll' ? '' : null, placeholders: [] };
  if (kind === 'undo') {
    const writes = changesOf(settings, all);
    const text = `undo, to ${describeWrites(writes)}`;
    // The last change may be an undo.
    const last = { revision: history.at(-1)?.revision ?? 0 };
    return {
      ...common,
      text,
      writes,
      plan: (config) => config.undo({ ...last, ...DRY_RUN }),
      send: (config, how) => config.undo({ ...last, ...how }),
    };
  }
  const key = kind === 'rollback' ? drawKey(context, 1) : undefined;
  const writes = key === undefined ? all : new Map([[key, past.get(key) ?? null]]);
  return {
    ...common,
    writes,
    text: `${kind} to revision ${toRevision}: ${describeWrites(writes)}`,
    plan: (config) =>
      config.rollbackAll({ toRevision, partial: true, ...DRY_RUN, ...(key === undefined ? {} : { key }) }),
    send: (config, how) =>
      key === undefined
        ? config.rollbackAll({ toRevision, ...how })
        : config.rollback(key, { toRevision, partial: true, ...how }),
  };
}

export function importOf(context: IntentContext, file: string, kind: 'import' | 'prune'): Intent {
  const { settings } = context;
  const prune = kind === 'prune';
  const writes = new Map<string, Setting | null>(prune ? writesTo(new Map(), settings) : []);
  const placeholders: string[] = [];
  for (const [key, value] of settingsOfFile(context, JSON.parse(file), '')) {
    const held = settings.get(key);
    // A new key below a secret is a secret too.
    const secret = held?.secret ?? [...settings].some(([above, each]) => each.secret && isBelow(key, above));
    if (value === PLACEHOLDER) placeholders.push(key);
    if (value !== PLACEHOLDER) writes.set(key, { value, secret });
    else if (held !== undefined) writes.set(key, held);
  }
  const importing = async (config: ConfigClient, options: SendOptions | typeof DRY_RUN): Promise<Sent & Prediction> => {
    const result = await config.import(file, { format: 'json', prune, ...options });
    return { ...result, warnings: result.warningDetails };
  };
  const text = `${prune ? 'import with prune' : 'import'} ${JSON.stringify(JSON.parse(file))}`;
  return {
    kind,
    text,
    writes,
    scope: prune ? '' : null,
    placeholders,
    plan: (config) => importing(config, DRY_RUN),
    send: importing,
  };
}

/** A map stays whole if the namespace holds it so, or a schema wants an object. A key with slashes overrides a nested one. */
function settingsOfFile(context: IntentContext, value: Value, key: string): (readonly [string, Value])[] {
  const wantsObject = context.schemaPrefixes.has('flags/') && key.startsWith('flags/');
  if (typeof value === 'string' || context.settings.has(key) || wantsObject) return [[key, value]];
  const names = Object.keys(value);
  return Object.entries(value).flatMap(([name, field]) =>
    settingsOfFile(context, field, key === '' ? name : `${key}/${name}`).filter(
      ([found]) => !names.some((other) => isBelow(other, name) && isWithin(found, other)),
    ),
  );
}
