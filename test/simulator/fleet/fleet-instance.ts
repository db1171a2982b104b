import type { Latchkey, LiveConfig } from '@latchkey/sdk-core';
import { SdkClient } from '../clients/sdk-client.js';
import type { CandidateUser } from '../invariants/candidate-exposure.js';
import { canonical } from '../scenarios/scenario-run.js';
import { OUTAGES, type FleetWorld } from './fleet-world.js';
import { NAMESPACES, type Poison, type Proposal } from './proposal.js';
import type { LedgerEntry } from './rollout-ledger.js';

const POLL_MS = 150;
/** A slower read does not show that the instance is connected. */
const PROMPT_READ_MS = 300;
const MEAN_HOOK_MS = 10;
/** Longer than any roll-out waits. */
const STALL_MS = 3_500;

type View = { readonly namespaces: readonly string[]; readonly path: string };

const VIEWS: readonly View[] = [
  { namespaces: ['app'], path: 'limits' },
  { namespaces: NAMESPACES, path: 'limits' },
  { namespaces: ['app'], path: 'flags' },
  { namespaces: NAMESPACES, path: 'flags' },
];

type Reader = View &
  CandidateUser & {
    live: LiveConfig<object> | null;
    /** What `apply` was last called with. A call that throws may have done half of its work. */
    applied: object;
  };

/** One process of an application: the real SDK, with `live` objects whose hooks act on the poison in a candidate. */
export class FleetInstance {
  isEnded = false;
  private readonly readers = new Set<Reader>();
  private latchkey: Latchkey | null = null;
  private stallCount = 0;

  constructor(
    private readonly context: FleetWorld,
    readonly sdk: SdkClient,
    private readonly zone: string,
  ) {}

  /** Returns when the process has ended. */
  async run(): Promise<void> {
    const { world, random } = this.context;
    const core = await this.sdk.opened();
    if (core === null || this.isEnded) return this.close();
    this.latchkey = SdkClient.publicApiOf(core);
    for (let count = random.integer(1, 2); count > 0; count -= 1) void this.openReader();
    while (!this.isEnded) {
      await world.sleep(POLL_MS);
      await this.checkCanaryReturn();
    }
  }

  crash(): void {
    this.end('crashes');
    this.sdk.machine.process.crash();
  }

  async close(): Promise<void> {
    this.end('closes');
    await this.sdk.close();
  }

  /** Closes a `live` object and opens another. */
  async replaceReader(): Promise<void> {
    const [oldest] = this.readers;
    if (oldest === undefined || oldest.live === null) return;
    this.readers.delete(oldest);
    oldest.live.close();
    await this.openReader();
  }

  /** Describes a reader that does not have the stored settings in effect; null if all do. */
  whatDiffers(): string | null {
    for (const reader of this.readers) {
      const { name, live, applied } = reader;
      if (live === null) return `${name} has not opened`;
      const stored = canonical(this.context.promotion.viewOf({ ...reader, revision: Infinity }));
      if (live.rolloutIds.length > 0 || canonical(live.value) !== stored || canonical(applied) !== stored)
        return `${name} shows ${canonical(live.value)} and has applied ${canonical(applied)}, not ${stored}`;
    }
    return null;
  }

  private end(how: string): void {
    const { trace, nowMs } = this.context.world;
    if (!this.isEnded) trace.note(nowMs, null, `instance ${how}`, { detail: this.sdk.options.name });
    this.isEnded = true;
    this.readers.clear();
  }

  private async openReader(): Promise<void> {
    const { latchkey, sdk, zone } = this;
    const { random } = this.context;
    if (latchkey === null) return;
    const view = random.pick(VIEWS);
    const name = `${sdk.options.name} (${view.namespaces.join()}/${view.path})`;
    const owns = sdk.owns.bind(sdk);
    const reader: Reader = { ...view, name, zone, owns, live: null, applied: {} };
    this.readers.add(reader);
    try {
      const settings = view.namespaces.length > 1 ? latchkey.layers(view.namespaces) : latchkey.config('app');
      const live = await settings.live<object>(view.path, {
        validate: { '~standard': { validate: (value) => this.validate(Object(value)) } },
        apply: (value) => this.apply(reader, value),
        health: () => this.health(reader),
      });
      reader.live = live;
      live.on('error', () => undefined);
      live.on('change', () => this.shown(reader, live));
      this.shown(reader, live);
    } catch (error) {
      this.readers.delete(reader);
      sdk.expect(error, [...OUTAGES, 'CLIENT_CLOSED', 'COMPACTED']);
      // Exit, like an application that cannot read its settings at startup.
      await this.close();
    }
  }

  private async validate(value: object): Promise<{ value: object } | { issues: { message: string }[] }> {
    await this.work(value, 0.2);
    const culprits = this.poisonersOf(value).filter(({ poison }) => poison === 'reject');
    return culprits.length > 0
      ? { issues: culprits.map(({ token }) => ({ message: `is poisoned by ${token}` })) }
      : { value };
  }

  private async apply(reader: Reader, value: object): Promise<void> {
    const { world, ledger, exposure } = this.context;
    if (this.isEnded) return;
    world.trace.note(world.nowMs, null, 'instance applies', { detail: `${reader.name} ${canonical(value)}` });
    for (const proposal of ledger.candidatesIn(value)) exposure.used(reader, proposal);
    reader.applied = value;
    const poisons = this.poisonsOf(value);
    await this.work(value, 0.5);
    if (poisons.includes('crash')) this.crash();
    else if (poisons.includes('quit')) void this.close();
    else if (poisons.includes('failApply')) throw new Error('poisoned');
  }

  private async health({ applied }: Reader): Promise<boolean> {
    await this.work(applied, 1);
    return !this.poisonsOf(applied).includes('unhealthy');
  }

  /** Every hook takes some time, during which anything may happen. */
  private async work(value: object, stallChance: number): Promise<void> {
    const { random } = this.context;
    const stalls = Number(this.poisonsOf(value).includes('stall') && random.chance(stallChance));
    this.stallCount += stalls;
    const delayMs = stalls * STALL_MS + random.exponential(MEAN_HOOK_MS);
    await new Promise<void>((resolve) => this.sdk.machine.setTimer(delayMs, resolve));
    this.stallCount -= stalls;
  }

  private poisonsOf(value: object): readonly (Poison | null)[] {
    return this.poisonersOf(value).map(({ poison }) => poison);
  }

  private poisonersOf(value: object): readonly Proposal[] {
    const isVictim = ({ victimZone }: Proposal): boolean => (victimZone ?? this.zone) === this.zone;
    return this.context.ledger.candidatesIn(value).filter(isVictim);
  }

  private shown(reader: Reader, { value, revision, rolloutIds }: LiveConfig<object>): void {
    const { ledger, exposure, promotion } = this.context;
    if (this.isEnded) return;
    for (const entry of rolloutIds.flatMap((id) => ledger.withId(id) ?? [])) exposure.used(reader, entry.proposal);
    promotion.shown({ ...reader, value, revision, rolloutIds });
  }

  private async checkCanaryReturn(): Promise<void> {
    const ended = this.endedInUse();
    const canKnow = ended.length > 0 && (await this.canKnowOfEnd());
    const still = canKnow && this.stallCount === 0 ? this.endedInUse().filter((entry) => ended.includes(entry)) : [];
    this.context.canaryReturn.checked(this.sdk.options.name, still);
  }

  private endedInUse(): readonly LedgerEntry[] {
    const { ledger } = this.context;
    const inUse = [...this.readers].flatMap(({ live, applied }) => [
      ...(live?.rolloutIds ?? []).map((id) => ledger.withId(id)),
      ...ledger.candidatesIn(applied).map(({ token }) => ledger.withToken(token)),
    ]);
    return inUse.flatMap((entry) => (entry === undefined || entry.endRevision === null ? [] : entry));
  }

  private async canKnowOfEnd(): Promise<boolean> {
    const { latchkey, sdk } = this;
    if (latchkey === null || sdk.machine.process.paused) return false;
    if (sdk.session === null) return true;
    const read = latchkey.kv.get('probe').then(
      () => true,
      () => false,
    );
    return Promise.race([read, this.context.world.sleep(PROMPT_READ_MS).then(() => false)]);
  }
}
