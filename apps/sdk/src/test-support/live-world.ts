import { vi } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import type { FeedState } from '../config/live/config-feed.js';
import { Hooks } from '../config/live/hooks.js';
import { LiveValue } from '../config/live/live-value.js';
import type { LostSettings } from '../config/live/lost-settings.js';
import type { Standing } from '../config/live/reader-standing.js';
import type { CanaryCandidate } from '../config/readers/reader.js';
import { ValidatorTurns } from '../config/readers/validator-turns.js';
import { Sleeps } from '../waiting/sleeps.js';
import { StartedWork } from '../work/started-work.js';

export type Settings = { readonly text: string };

/** Settings that consist of one text. */
export const stateOf = (revision: number, text: string): FeedState => ({
  revision,
  historyEpoch: 0,
  settings: [{ key: 'text', value: text, namespace: 'app' }],
});

export function canaryCandidate(name: string) {
  const candidate = {
    ...{ id: 1, namespace: 'app', changes: [{ key: name, value: null }], isActive: true },
    confirm: vi.fn<CanaryCandidate['confirm']>(async () => undefined),
    fail: vi.fn<CanaryCandidate['fail']>(() => void (candidate.isActive = false)),
  };
  return candidate;
}

/** A live value that begins as `a` at revision 1. Its validator rejects a text that contains `bad`. */
export class LiveWorld {
  readonly clock = new VirtualClock({ isForSdk: true });
  readonly sleeps = new Sleeps(this.clock);
  /** The texts for which `apply` throws. */
  readonly broken = new Set<string>();
  readonly standings: Standing[] = [];
  readonly validate = vi.fn(async (input: Settings): Promise<Settings> => {
    if (input.text.includes('bad')) throw new Error(`${input.text} is invalid`);
    return input;
  });
  readonly apply = vi.fn(async ({ text }: Settings): Promise<void> => {
    if (this.broken.has(text)) throw new Error(`${text} is broken`);
  });
  readonly health = vi.fn(() => true);
  readonly candidateFailed = (): void => void this.#events.push('candidate failed');
  readonly hooks: Hooks<Settings>;
  readonly value: LiveValue<Settings>;
  readonly #events: string[] = [];

  constructor(isFromCluster = true, lost?: LostSettings) {
    const { sleeps, health, candidateFailed } = this;
    const validate = { '~standard': { validate: async (input: Settings) => ({ value: await this.validate(input) }) } };
    const note = (event: string): void => void this.#events.push(event);
    const apply = (settings: Settings): Promise<void> => (note(`apply ${settings.text}`), this.apply(settings));
    const readers = { validators: new ValidatorTurns({ clock: this.clock, sleeps }, () => undefined) };
    const others = { path: '', namespaces: ['app'], sleeps, work: new StartedWork(), readers };
    this.hooks = new Hooks(Object({ ...others, options: { validate, apply, health } }));
    this.value = new LiveValue<Settings>(
      {
        ...{ hooks: this.hooks, sleeps, candidateFailed, failed: () => note('failed') },
        ...(lost && { lost }),
        changed: ({ value }) => note(`show ${value.text}`),
        accepted: ({ revision }) => note(`accept ${revision}`),
        settled: (standing) => this.standings.push(standing),
      },
      { ...stateOf(1, 'a'), value: { text: 'a' } },
      isFromCluster,
    );
  }

  get text(): string {
    return this.value.current.value.text;
  }

  /** The revisions that were last judged and accepted, and why those differ. */
  get standing(): unknown[] {
    const { judged, accepted, reason } = this.standings.at(-1) ?? {};
    return [judged?.revision, accepted?.revision, reason];
  }

  /** Lets time pass, and returns what the application has seen since the last call. */
  async seen(afterMs = 0): Promise<string> {
    await this.clock.advance(afterMs);
    return this.#events.splice(0).join(', ');
  }
}
