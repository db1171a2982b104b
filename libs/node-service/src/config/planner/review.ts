import { warned, type ConfigWarning, type Warned } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import type { Steps } from '@latchkey/scheduler';
import {
  ChangedNames,
  CONFIG_PREFIX,
  key as toKey,
  prefixRange,
  type Rollout,
  type RunningRollout,
  type StateReader,
} from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import { textOfBytes } from '../../wire/key-text.js';
import { settingKey } from '../settings/config-command.js';
import { shadowsBelow, shadowsOfLayers, type Scene, type Write } from '../settings/shadows.js';
import { stillRejected } from './still-rejected.js';
import { findingWarnings, firstOf, warningAbout } from '../settings/warning-text.js';
import { keepSecrets, keptNotes, rewritten } from '../secrets/keep-secrets.js';
import { copiesAfterWrites } from '../secrets/plain-copies.js';
import type { SecretParts } from '../secrets/secret-fields.js';

type ReviewParts = { readonly reader: StateReader; readonly clock: Clock };

/** What one request does to a namespace. */
export type SettingsWrite = {
  readonly namespace: string;
  readonly writes: readonly Write[];
  /** The keys that the request names with the value that they already have. */
  readonly kept?: readonly Write[];
  readonly fileWarnings?: readonly string[];
  /**
   * Whether the write starts a roll-out. It is then refused while another one runs, and needs no warning about that.
   */
  readonly startsRollout?: boolean;
};

/** A write through the key-value API, which the SDK's plain `set` and `delete` use. */
export function settingAt(key: string, value: Uint8Array | null, ifRevision?: number): SettingsWrite | null {
  const end = key.startsWith(CONFIG_PREFIX) ? key.indexOf('/', CONFIG_PREFIX.length) : -1;
  return end < 0
    ? null
    : { namespace: key.slice(CONFIG_PREFIX.length, end), writes: [{ key: key.slice(end + 1), value, ifRevision }] };
}

/** The warnings that the node itself knows of, for every write of settings. Create it before the write is proposed. */
export class Review {
  private readonly prefix: string;
  /** The write can abort only the roll-out that ran before it, or one that has started since. */
  private readonly runningId: number | undefined;
  private readonly nextId: number;

  constructor(
    private readonly parts: ReviewParts,
    private settings: SettingsWrite,
    private readonly may: Guard['may'],
    /** Whether the request decides the value of a key. Default: if it writes the key. */
    private readonly names = (name: string): boolean => this.settings.writes.some(({ key }) => key === name),
  ) {
    this.prefix = settingKey(settings.namespace);
    this.runningId = parts.reader.rollouts.running.get(this.prefix)?.rollout.id;
    this.nextId = parts.reader.rollouts.nextId;
  }

  /** The warnings and notes for a write that did not go through a planner. Call it once the write is stored. */
  *ofDirectWrite(parts: SecretParts): Steps<Warned> {
    const { settings, prefix } = this;
    const search = { reader: parts.reader, sealer: parts.sealer, namespace: settings.namespace, may: this.may };
    const kept = yield* keepSecrets(parts, prefix, settings.writes);
    this.settings = { ...settings, writes: rewritten(settings.writes, kept) };
    const warnings = yield* this.warnings('stored');
    const copies = yield* copiesAfterWrites(search, this.settings.writes);
    return warned(warnings, [...keptNotes(kept), ...copies]);
  }

  /** @param recalled what the first attempt of a repeated request wrote */
  *warnings(tense: 'foreseen' | 'stored', recalled?: SettingsWrite): Steps<readonly ConfigWarning[]> {
    const { parts, prefix, settings } = this;
    const { writes, kept = [], fileWarnings = [] } = recalled ?? settings;
    const scene = { reader: parts.reader, prefix, nowMs: parts.clock.wallTimeMs(), may: this.may };
    return [
      ...fileWarnings.map((message): ConfigWarning => ({ code: 'FILE', keys: [], message })),
      ...(yield* shadowWarnings(scene, writes, kept)),
      ...warningAbout(
        'STILL_REJECTED',
        yield* stillRejected(scene, writes, kept),
        (named) =>
          `an instance rejects the stored settings that include ${named}, and this changes none of them; "config status" says why`,
      ),
      ...(settings.startsRollout === true ? [] : this.rolloutWarnings(tense)),
    ];
  }

  private rolloutWarnings(tense: 'foreseen' | 'stored'): readonly ConfigWarning[] {
    const { all, running, nextId } = this.parts.reader.rollouts;
    const started = Array.from({ length: Math.max(0, nextId - this.nextId) }, (_, index) => this.nextId + index);
    const warnings: ConfigWarning[] = [];
    const warn = (id: number, keys: readonly string[], text: string): void =>
      void warnings.push({ code: 'ROLLOUT_RUNNING', keys, message: `roll-out ${id} ${text}` });
    for (const id of tense === 'stored' ? [this.runningId ?? 0, ...started] : []) {
      const { prefix, abort } = all.get(id) ?? {};
      const key = prefix === this.prefix && abort?.cause === 'overwritten' ? textOfBytes(abort.detail) : null;
      if (key !== null && this.names(key))
        warn(id, [key], `was changing ${key}, and this write has aborted it; start it again if it is still wanted`);
    }
    const present = running.get(this.prefix);
    if (present === undefined) return warnings;
    const { id, keys } = present.rollout;
    const contested = tense === 'foreseen' ? this.contestedKey(present) : undefined;
    const shown = this.may({ permission: 'read', range: prefixRange(this.prefix) }) ? keys.map(textOfBytes) : [];
    if (contested === undefined)
      warn(
        id,
        shown,
        `is still running, and may yet change ${firstOf(shown) || 'this namespace'}; this write does not abort it`,
      );
    else
      warn(id, [contested], `is changing ${contested}, and this write would abort it; wait for it, or abort it first`);
    return warnings;
  }

  /** A key of the roll-out that the request names. A strict roll-out is also aborted by a write below one. */
  private contestedKey({ rollout, candidate }: RunningRollout): string | undefined {
    const written = new ChangedNames(rollout.isStrict ? this.settings.writes.map(({ key }) => key) : []);
    return Array.from(candidate.keys(), textOfBytes).find(
      (path) => this.names(path) || written.touches({ path, isLayered: false }),
    );
  }
}

function* shadowWarnings(
  scene: Scene & { readonly may: Guard['may'] },
  writes: readonly Write[],
  kept: readonly Write[],
): Steps<readonly ConfigWarning[]> {
  const mayRead = scene.may({ permission: 'read', range: prefixRange(scene.prefix) });
  const below = yield* shadowsBelow(scene, [...writes, ...kept], mayRead);
  // A layer is meant to override. That matters only for a value that changes.
  const layers = yield* shadowsOfLayers(scene, writes);
  const causes = below.causes.size === 0 ? '' : ` (${firstOf(below.causes)})`;
  const deletes = writes.length > 0 && writes.every(({ value }) => value === null);
  return [
    ...warningAbout('SHADOWED', [...below.keys], (named) =>
      deletes
        ? `keys below ${named} remain${causes}; delete each by its own key`
        : `keys below ${named} override it${causes}; delete them, or replace them: set has the option replace, and import has depth and prune`,
    ),
    ...warningAbout(
      'SHADOWED',
      [...layers.keys],
      (named) =>
        `every instance that reads ${named} has a later layer that overrides it (${firstOf(layers.causes)}); change it there`,
    ),
  ];
}

/** What the check has found, and the promoted values that are hidden: other writes may have come while the roll-out ran. */
export function* warningsOfRollout(
  { reader, clock }: ReviewParts,
  rollout: Rollout,
  may: Guard['may'],
): Steps<readonly ConfigWarning[]> {
  const { prefix, keys, keyCount, revision } = rollout;
  const records = keys.flatMap((name) => reader.get(toKey(prefix + name)) ?? []);
  const writes = records
    .filter(({ modRevision }) => modRevision === revision)
    .map(({ key, value }) => ({ key: textOfBytes(key.slice(prefix.length)), value }));
  // The start has warned of older keys below, and knew which of them the request meant to keep.
  const scene = { reader, prefix, nowMs: clock.wallTimeMs(), reviewedRevision: rollout.startRevision, may };
  // Without all of the roll-out's keys, one that it wrote below another would be taken for an unrelated key.
  const hidden = keys.length === keyCount ? yield* shadowWarnings(scene, writes, []) : [];
  return [...hidden, ...findingWarnings(rollout)];
}
