import type { Readiness, Route } from '@latchkey/node-service';
import type { Incarnation, Visitor } from '../node/incarnation.js';
import type { SimulatedProcess } from '../world/simulated-process.js';
import { POLL_MS, type StandbyWorld } from './standby-world.js';

/** As in apps/server/src/standby/front. */
const READY_GRACE_MS = 5_000;
const LINK_TIMEOUT_MS = 5_500;
const MAX_RETRY_MS = 1_000;
const RETURNS_WITHIN_MS = 1_000;

type Link = { readonly target: SimulatedFront; isUp: boolean; silentMs: number; retryMs: number; isReady: boolean };

type Host = {
  readonly process: SimulatedProcess;
  readonly frontOf: (publicKey: string) => SimulatedFront;
  readonly onLinkChanged: () => void;
  readonly onTargetLeaves: () => void;
  /** No other process reaches it, nor it any other. */
  readonly isStranger: boolean;
};

/** The client port of one process. Like the server's `Front`, it serves, forwards, holds or refuses connections. */
export class SimulatedFront {
  mode: Route['type'] = 'refuse';
  isStopping = false;
  isLeaving = false;
  /** The process has ended, and its machine resets connections. */
  isReset = false;
  /** A client outside the simulation keeps calling it. */
  hasOwnClient = false;
  private readiness: Readiness = 'ofTarget';
  private clientWaitedAtMs = -Infinity;
  private node: Incarnation | null = null;
  private link: Link | null = null;
  private waiting: Visitor[] = [];
  private served: Visitor[] = [];
  private forwarded: Visitor[] = [];
  private readyUntilMs = 0;
  private hasBeenReady = false;
  /** Its node loads, and takes clients for their renewals. */
  private isRenewing = false;
  /** A standby has ended its link since this process last served. */
  private hasLostLink = false;

  constructor(
    private readonly context: StandbyWorld,
    private readonly host: Host,
  ) {
    this.poll();
  }

  get reachesTarget(): boolean {
    return this.link?.isUp === true;
  }

  get isReady(): boolean {
    return !this.isStopping && (this.isWell || (this.mode !== 'serve' && this.context.world.nowMs < this.readyUntilMs));
  }

  get hasWaitingClients(): boolean {
    return this.hasOwnClient || this.context.world.nowMs < this.clientWaitedAtMs + RETURNS_WITHIN_MS;
  }

  /** It is ready without a link, and will claim the store for the first client. */
  get isOffered(): boolean {
    return this.mode === 'forward' && this.readiness === 'offered' && !this.reachesTarget;
  }

  get responds(): boolean {
    return this.host.process.isAlive && !this.host.process.paused;
  }

  forwardsTo(other: SimulatedFront): boolean {
    return this.mode === 'forward' && this.reachesTarget && this.link?.target === other;
  }

  follow(route: Route, node: Incarnation | null): void {
    if (this.isRenewing && node !== this.node) dropAll(this.served);
    [this.mode, this.node] = [route.type, node];
    this.isRenewing = route.type === 'hold' && node !== null && node.service.early.loading !== null;
    if (route.type === 'serve') this.hasLostLink = false;
    if ((route.type === 'refuse' && (!route.keepsClients || this.hasLostLink)) || route.type === 'forward')
      dropAll(this.served);
    this.readiness = route.type === 'forward' ? route.readiness : 'ofTarget';
    if (route.type === 'refuse' || typeof this.readiness === 'object') this.readyUntilMs = 0;
    const target = route.type === 'forward' ? this.host.frontOf(route.target.publicKey) : undefined;
    if ((route.type !== 'hold' || this.isRenewing) && target !== this.link?.target) {
      dropAll(this.forwarded);
      if (this.link?.isUp === true && !this.isApart) this.link.target.linkEnded();
      this.link = target ? { target, isUp: false, silentMs: 0, retryMs: POLL_MS, isReady: false } : null;
    }
    this.reconsider();
  }

  accept(visitor: Visitor): void {
    this.waiting.push(visitor);
    this.host.process.run(() => this.reconsider());
  }

  ended(peersLearn: boolean): void {
    this.isReset = peersLearn;
    for (const visitors of [this.waiting, this.served, this.forwarded]) dropAll(visitors, peersLearn);
  }

  private linkEnded(): void {
    this.host.process.run(() => {
      this.hasLostLink = true;
      if (this.mode === 'refuse') dropAll(this.served);
    });
  }

  private get takesClients(): boolean {
    return this.mode === 'serve' || this.isRenewing;
  }

  private get isWell(): boolean {
    if (this.isRenewing) return this.hasBeenReady;
    if (this.mode === 'serve') return (this.node?.service.node.servingLeaderId ?? null) !== null;
    if (typeof this.readiness === 'object') return false;
    return this.isOffered || (this.mode === 'forward' && this.reachesTarget && this.link?.isReady === true);
  }

  private get isApart(): boolean {
    const { world, apartUntilMs } = this.context;
    return world.nowMs < apartUntilMs || this.host.isStranger || this.link?.target.host.isStranger === true;
  }

  private reconsider(): void {
    const target = this.link?.target;
    const isOpen = target?.takesClients === true && target.responds && this.forwardsTo(target) && !this.isApart;
    for (const visitor of this.waiting.splice(0).filter(isPresent)) {
      if (this.takesClients) this.serve(visitor);
      else if (this.mode === 'refuse' || this.isStopping) visitor.drop(true);
      else if (isOpen) this.forward(visitor, target);
      else this.waiting.push(visitor);
    }
    if (this.waiting.length > 0) this.clientWaitedAtMs = this.context.world.nowMs;
  }

  private serve(visitor: Visitor): void {
    this.served = [...this.served.filter(isPresent), visitor];
    visitor.attach(this.node);
  }

  private forward(visitor: Visitor, target: SimulatedFront): void {
    this.context.note('standby forwards');
    this.forwarded = [...this.forwarded.filter(isPresent), visitor];
    let isBroken = false;
    visitor.relay = (pass) =>
      this.host.process.run(() => {
        if (this.isApart && !isBroken) visitor.drop(false);
        isBroken ||= this.isApart;
        if (!isBroken) pass();
      });
    target.serve(visitor);
  }

  private poll(): void {
    const { queue, nowMs } = this.context.world;
    this.host.process.setTimer(queue, nowMs + POLL_MS, () => this.poll());
    if (this.link !== null) this.keep(this.link);
    this.hasBeenReady ||= this.isWell;
    if (this.isWell) this.readyUntilMs = nowMs + READY_GRACE_MS;
    this.reconsider();
  }

  private keep(link: Link): void {
    const { target, isUp: wasUp } = link;
    link.silentMs += POLL_MS;
    if (!wasUp && link.silentMs < link.retryMs) return;
    if (target.responds && !this.isApart) {
      const isReady = !target.isStopping && (target.mode === 'hold' || (target.mode === 'serve' && target.isWell));
      Object.assign(link, { isUp: true, silentMs: 0, retryMs: POLL_MS, isReady });
      if (target.isLeaving) this.host.onTargetLeaves();
    } else if (!wasUp || link.silentMs > LINK_TIMEOUT_MS || (target.isReset && !this.isApart)) {
      Object.assign(link, { isUp: false, silentMs: 0, retryMs: Math.min(2 * link.retryMs, MAX_RETRY_MS) });
      dropAll(this.forwarded);
    }
    if (link.isUp !== wasUp) this.host.onLinkChanged();
  }
}

const isPresent = ({ isClosedByClient }: Visitor): boolean => !isClosedByClient;

function dropAll(visitors: Visitor[], clientsLearn = true): void {
  for (const visitor of visitors.splice(0)) visitor.drop(clientsLearn);
}
