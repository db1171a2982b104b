import type { ProcessEntry, ProcessState, RosterView } from '@latchkey/replica';
import { messageOf } from '@latchkey/text';
import { Listeners } from '../runtime/listeners.js';
import { RESCUING } from '../cluster/store/rescue.js';
import { whyKeyIsMissing } from '../cluster/encryption/key-agreement.js';
import type { CandidateNode, ElectionParts, Route } from './election-host.js';
import { CLAIM_PAUSE_MS, EAGER_BEAT_MS, HANDOVER_MS } from '../options/election-times.js';
import { Heartbeat } from './heartbeat.js';
import { LoginChecks } from './login-checks.js';
import type { NodeFacts } from './node-facts.js';
import { ReturnLinks } from './return-links.js';
import { RosterWatch } from './roster-watch.js';
import { readinessOf, type Stance } from './stance.js';
import type { KnownProcess, Standbys } from '../ports/standbys.js';
import { isDamage, isTransient } from './store-errors.js';
import { Succession } from './succession.js';

/** One attempt of this process to serve, under an id of its own: from standing by to losing the claim. */
type Candidacy = {
  readonly id: string;
  readonly node: CandidateNode;
  state: ProcessState;
  /** Set once the node has loaded the store, or found that it cannot. */
  store?: NodeFacts['store'];
  isRescue?: boolean;
};

const REPEAT_WARNING_MS = 10_000;
const UNLISTED_OWNER = 'a process without LATCHKEY_STANDBY has claimed the database';

const hasLoaded = ({ store }: Candidacy): boolean => store === 'sound' || store === 'corrupt';

/**
 * Decides which of the processes that share one Postgres store serves. It is neither Raft's election nor an application's.
 * - The claim is the store's record of the one process that may write: the owner. The others stand by, and forward to it.
 * - The roster lists the processes. Each heartbeat renews this one's entry, and reads the others.
 * - A link is a standby's connection to the owner. A stance is what a standby does about the claim: see `stanceOf`.
 *
 * Heartbeats say when to take over, and only the claim says who serves, so a wrong guess costs a pause. Call `start`; the
 * host is then told where to route clients. See docs/internals/decisions/0041-standbys.md.
 */
export class Election implements Standbys {
  private readonly cutOffs = new Listeners<string>();
  readonly onCutOff = this.cutOffs.add;
  private readonly watch: RosterWatch;
  private readonly heartbeat: Heartbeat;
  private readonly succession: Succession;
  private readonly logins: LoginChecks;
  private readonly returnLinks: ReturnLinks;
  private current: Candidacy | null = null;
  /** The last candidacy that served. Its state may be the only good copy, until the store has been loaded again. */
  private former: Candidacy | null = null;
  private stance: Stance | null = null;
  /** The public key of the process that the host was last told to forward to. */
  private target: string | null = null;
  private isClaiming = false;
  private isStopping = false;
  /** It is stopping, and its node serves until that is published. */
  private isLingering = false;
  private isLeaving = false;
  private nextClaimAtMs = -Infinity;
  /** Why the last claim failed, while the store still needs an owner. */
  private claimFailure: string | null = null;
  private trouble: { readonly summary: string; readonly loggedAtMs: number } | null = null;
  private loggedOwner: string | null = null;

  constructor(private readonly parts: ElectionParts) {
    this.succession = new Succession(parts.self);
    this.watch = new RosterWatch((listed) => this.succession.hasMissingKey(listed), parts.self.contact.addresses);
    this.logins = new LoginChecks(this, parts.clock);
    this.returnLinks = new ReturnLinks(async (contact) => parts.host.canReach?.(contact) ?? true, parts.clock);
    this.heartbeat = new Heartbeat({
      clock: parts.clock,
      beat: () => {
        if (!this.isStopping) this.followNode();
        return parts.roster.beat(this.entry(), this.logins.areWanted);
      },
      onView: (view, pausedMs, waitedMs) => this.decide(view, pausedMs, waitedMs),
      onError: (error) => this.rosterFailed(error),
      onCutOff: () => this.updateRoute(),
      isUrgent: () => this.watch.isOwnerOverdue,
    });
  }

  get state(): ProcessState {
    return this.current?.state ?? 'standby';
  }

  get cutOffBy(): string | null {
    return this.heartbeat.isCutOff ? (this.trouble?.summary ?? 'the database does not answer') : null;
  }

  get isDatabaseSlow(): boolean {
    return this.heartbeat.isLagging;
  }

  get roundTripMs(): number {
    return this.heartbeat.roundTripMs;
  }

  /** The store is known to be corrupt, and this process has its data in memory. */
  get hasOnlyCopy(): boolean {
    return this.current?.store === 'corrupt' || this.former?.store === 'corrupt';
  }

  start(): void {
    this.parts.roster.onChange(() => this.heartbeat.now());
    this.heartbeat.now();
  }

  /** Call when the link to the active process comes up or goes down. */
  linkChanged(): void {
    this.heartbeat.hurry();
  }

  /** Call when the target of the link announces its leave. */
  ownerLeaves(): void {
    if (!this.isLinked || this.hasClaim || this.isStopping) return;
    this.watch.leaving.add(this.watch.view.owner);
    this.standBy(0);
  }

  processes(): readonly KnownProcess[] {
    const { watch, heartbeat } = this;
    const own = this.entry();
    const isCurrent = !heartbeat.isCutOff && this.trouble === null;
    const others = watch.view.processes
      .filter((listed) => listed.contact.publicKey !== own.contact.publicKey && !watch.isObsolete(listed))
      .map((listed): KnownProcess => ({
        ...listed,
        // On a slow database, it may exit before it can publish that.
        state: watch.isLeaving(listed) ? 'stopping' : listed.state,
        liveness: isCurrent ? watch.liveness(listed) : 'silent',
        isSelf: false,
        wasSeenRunning: watch.wasSeenRunning(listed),
      }));
    return [{ ...own, heartbeat: null, liveness: 'live', isSelf: true }, ...others];
  }

  refresh(): Promise<boolean> {
    return this.heartbeat.next();
  }

  checkLogins(patienceMs: number): Promise<void> {
    return this.logins.request(patienceMs);
  }

  /** Stops the node and lets a standby take over. Clients are forwarded to that one until `close`. */
  async resign(): Promise<void> {
    const { candidacy, watch } = this;
    const hasSuccessor = (): boolean =>
      this.processes().some(({ isSelf, state, liveness }) => !isSelf && state !== 'stopping' && liveness === 'live');
    this.isStopping = true;
    if (this.hasClaim && this.isDatabaseSlow && !this.hasOnlyCopy && hasSuccessor()) await this.linger();
    this.updateRoute();
    this.dropFormer();
    let isNodeStopped = false;
    void candidacy.node.stop().then(() => (isNodeStopped = true));
    await this.waitFor(() => isNodeStopped || !this.hasClaim);
    candidacy.state = 'stopping';
    if (!(await this.refresh())) return;
    await this.waitFor(() => watch.owner?.state === 'active' || !hasSuccessor());
  }

  close(): Promise<void> {
    this.heartbeat.stop();
    return this.parts.roster.close();
  }

  /** On a slow database, a standby takes seconds to claim the store. Leases are renewed meanwhile. */
  private async linger(): Promise<void> {
    const { watch, candidacy } = this;
    this.isLeaving = this.isLingering = true;
    this.parts.host.announceLeave?.();
    this.heartbeat.now();
    await this.waitFor(() => watch.view.owner !== candidacy.id || watch.owner?.isLeaving === true, 2 * HANDOVER_MS);
    this.isLingering = false;
  }

  private get candidacy(): Candidacy {
    if (this.current !== null) return this.current;
    const id = this.parts.random.uuid();
    const node = this.parts.host.createNode(id, (error) => this.nodeFailed(id, error));
    return (this.current = { id, node, state: 'standby' });
  }

  private get hasClaim(): boolean {
    return this.state === 'loading' || this.state === 'active';
  }

  private get isLinked(): boolean {
    return this.target === this.watch.owner?.contact.publicKey && this.parts.host.reachesTarget();
  }

  private get hasLostLink(): boolean {
    const { hasReachedOwner, reachesActive } = this.succession.published;
    return !this.hasClaim && hasReachedOwner === true && reachesActive && !this.isLinked;
  }

  private get vacancy(): string | null {
    return this.watch.vacancy(this.heartbeat.isDatabaseSlow, this.hasLostLink);
  }

  private entry(): ProcessEntry {
    const { id, state, store } = this.candidacy;
    const damage = this.hasOnlyCopy ? 'hasCopy' : store === 'unloadable' ? 'noCopy' : null;
    const { unreached } = this.returnLinks;
    const findings: Partial<ProcessEntry> = { ...(damage && { damage }), ...(unreached.length > 0 && { unreached }) };
    return {
      ...this.parts.self,
      id,
      state,
      ...this.succession.published,
      ...findings,
      ...(this.isLeaving && { isLeaving: true }),
    };
  }

  private decide(view: RosterView, pausedMs: number | null, waitedMs: number): void {
    const { watch, candidacy } = this;
    if (this.trouble !== null) this.parts.logger.info('the database responds again');
    this.trouble = null;
    watch.take(view, pausedMs, waitedMs);
    this.succession.sawOwner(view.owner, watch.owner);
    if (watch.owner?.state === 'active' && !this.succession.wasLastLoadedBy(this.former?.id ?? null)) this.dropFormer();
    if (this.vacancy === null) this.claimFailure = null;
    if (this.isStopping) return this.updateRoute();
    if (view.owner === candidacy.id) {
      if (this.hasClaim) this.forgetObsolete();
      else void this.serve(candidacy);
    } else if (this.hasClaim) this.stepDown('another process has claimed the database');
    else this.standBy(pausedMs ?? 0);
    this.returnLinks.check(this.state === 'active' ? watch.live : []);
    this.updateRoute();
  }

  private standBy(pausedMs: number): void {
    const { host, logger, self } = this.parts;
    const { watch, stance: before } = this;
    const { owner, view } = watch;
    const stance = (this.stance = this.succession.stance({
      self: { ...self, id: this.candidacy.id, state: this.state },
      owner,
      live: watch.live,
      vacancy: this.vacancy,
      isLinked: this.isLinked,
      isOwnerOverdue: watch.isOwnerOverdue,
      pausedMs,
      copyOf: this.former?.id ?? null,
    }));
    if (stance.type === 'claim' || (stance.type === 'offer' && stance.isDue && host.hasWaitingClients()))
      return void this.claim(stance.reason);
    if (stance.type === 'unfit' && before?.type !== 'unfit') logger.warn(`not ready: ${stance.reason}`);
    if (view.owner === this.loggedOwner) return;
    this.loggedOwner = view.owner;
    if (owner === null) logger.warn(`${UNLISTED_OWNER}; this one takes no clients while that one runs`);
    else logger.info('standing by', { active: owner.name });
    const lack = stance.type === 'unfit' ? null : whyKeyIsMissing(self.build.keys, owner?.build.keys?.[0]);
    if (lack !== null) logger.warn(`this process could not read the secrets after a takeover: it ${lack}`);
  }

  /** Notes what the node knows. If it could not load the store, the former node takes its place. */
  private followNode(): void {
    const { candidacy, former, succession } = this;
    const facts = candidacy.state === 'active' && !candidacy.isRescue ? candidacy.node.facts() : null;
    if (facts === null) return;
    candidacy.store = facts.store;
    if (facts.store !== 'unloadable') succession.served(candidacy.id, facts);
    if (former === null) return;
    if (!succession.wasLastLoadedBy(former.id)) return this.dropFormer();
    candidacy.isRescue = true;
    former.store = 'corrupt';
    candidacy.node.rescue(former.node, async () => (await this.refresh()) && this.watch.view.owner === candidacy.id);
    this.parts.logger.warn(RESCUING);
  }

  private dropFormer(): void {
    void this.former?.node.stop();
    this.former = null;
  }

  private async claim(reason: string): Promise<void> {
    const { roster, clock, logger, host } = this.parts;
    const { id } = this.candidacy;
    const { owner, processes } = this.watch.view;
    // The others would take an owner without an entry for a process without standbys.
    if (this.isClaiming || clock.nowMs() < this.nextClaimAtMs || !processes.some((each) => each.id === id)) return;
    this.isClaiming = true;
    logger.info('claiming the store', { reason });
    try {
      await roster.claim(id, owner);
    } catch (error) {
      if (!isTransient(error)) return host.fail(error);
      logger.warn('cannot claim the store yet', { error: error.message });
      this.claimFailure = `this process cannot claim the store: ${error.summary}`;
      this.nextClaimAtMs = clock.nowMs() + CLAIM_PAUSE_MS;
    }
    await this.refresh();
    this.isClaiming = false;
  }

  private async serve(candidacy: Candidacy): Promise<void> {
    const { clock, logger } = this.parts;
    const startedAtMs = clock.nowMs();
    candidacy.state = 'loading';
    this.stance = null;
    this.heartbeat.now();
    try {
      await candidacy.node.start();
    } catch (error) {
      return this.nodeFailed(candidacy.id, error);
    }
    if (candidacy !== this.current || this.isStopping) return;
    candidacy.state = 'active';
    this.followNode();
    logger.info('this process is now active', { loadMs: Math.round(clock.nowMs() - startedAtMs) });
    this.updateRoute();
    this.heartbeat.now();
  }

  private nodeFailed(id: string, error: unknown): void {
    if (id !== this.current?.id || this.isStopping) return;
    // An exit would end the only good copy.
    const isSurvivable = isDamage(error) && (hasLoaded(this.current) || this.former !== null);
    if (!isTransient(error) && !isSurvivable) return this.parts.host.fail(error);
    if (isDamage(error) && hasLoaded(this.current)) this.current.store = 'corrupt';
    if (this.state === 'loading') this.nextClaimAtMs = this.parts.clock.nowMs() + CLAIM_PAUSE_MS;
    this.stepDown(messageOf(error));
  }

  private stepDown(reason: string): void {
    const { candidacy } = this;
    this.parts.logger.warn('this process is no longer active', { reason });
    this.current = null;
    this.updateRoute();
    if (hasLoaded(candidacy)) this.former = candidacy;
    void (hasLoaded(candidacy) ? candidacy.node.retire() : candidacy.node.stop());
    this.heartbeat.now();
  }

  private forgetObsolete(): void {
    const ids = this.watch.view.processes.filter((listed) => this.watch.isObsolete(listed)).map(({ id }) => id);
    if (ids.length > 0) this.parts.roster.forget(ids);
  }

  private rosterFailed(error: unknown): void {
    const { clock, logger, host } = this.parts;
    if (!isTransient(error)) return host.fail(error);
    const { trouble } = this;
    if (trouble?.summary !== error.summary || clock.nowMs() - trouble.loggedAtMs >= REPEAT_WARNING_MS) {
      this.trouble = { summary: error.summary, loggedAtMs: clock.nowMs() };
      logger.warn('waiting for the database of LATCHKEY_DATABASE_URL', { error: error.message });
    }
    if (this.heartbeat.isCutOff) this.updateRoute();
  }

  private updateRoute(): void {
    const route = this.route();
    if (route.type !== 'hold') this.target = route.type === 'forward' ? route.target.publicKey : null;
    this.parts.host.route(route);
    if (this.cutOffBy !== null) this.cutOffs.tell(this.cutOffBy);
  }

  private route(): Route {
    const { self, host } = this.parts;
    const { owner, view } = this.watch;
    const hasNode =
      this.state === 'active' && (!this.isStopping || (this.isLingering && view.owner === this.current?.id));
    // A standby needs no database to forward.
    const reason = this.cutOffBy;
    if (reason !== null && (this.hasClaim || !host.reachesTarget())) {
      const keepsClients = hasNode && this.trouble === null && !this.heartbeat.isPresumedDead;
      return { type: 'refuse', reason, hasNode, keepsClients };
    }
    if (hasNode) return { type: 'serve' };
    if (this.claimFailure !== null) return { type: 'refuse', reason: this.claimFailure, hasNode };
    if (view.owner === null || this.hasClaim) return { type: 'hold' };
    if (owner === null) return this.isClaiming ? { type: 'hold' } : { type: 'refuse', reason: UNLISTED_OWNER, hasNode };
    // An address without a heartbeat may have come with a copy of another cluster's database.
    const isFollowed = owner.state !== 'stopping' && this.watch.liveness(owner) === 'live';
    const isOther = owner.contact.publicKey !== self.contact.publicKey;
    return isFollowed && isOther
      ? { type: 'forward', target: owner.contact, readiness: readinessOf(this.stance, this.succession.hasBeenReady) }
      : { type: 'hold' };
  }

  private async waitFor(condition: () => boolean, limitMs: number = HANDOVER_MS): Promise<void> {
    const { clock } = this.parts;
    const endMs = clock.nowMs() + limitMs;
    while (!condition() && clock.nowMs() < endMs)
      await new Promise<void>((resolve) => void clock.setTimer(EAGER_BEAT_MS, resolve));
  }
}
