import { setMaxListeners } from 'node:events';
import type { InstanceInfo, RequestFrame } from '@latchkey/contracts';
import { EventHub, type ClientEvents } from './client-events.js';
import type { ClientPlatform } from './client-platform.js';
import type { ClientSettings } from './client-settings.js';
import type { ConfigParts } from './config/config-parts.js';
import { ReaderRegistry } from './config/readers/reader-registry.js';
import { Sleeps } from './waiting/sleeps.js';
import { ClusterIdentity } from './connection/cluster-identity.js';
import { EndpointStates } from './connection/endpoint-states.js';
import { FailoverConnection, LEADERLESS } from './connection/failover-connection.js';
import type { LivenessProbe } from './connection/liveness-probe.js';
import { createNodeChecks } from './connection/node-checks.js';
import type { ServiceCheck } from './connection/service-check.js';
import type { Credentials } from './ports/credentials.js';
import { tryCredentials } from './connection/try-credentials.js';
import { observeReveals } from './config/secrets/observe-reveals.js';
import { observeConfigWrites } from './diagnostics/config-writes.js';
import {
  ClientClosedError,
  type LatchkeyError,
  type SessionLostError,
  unanswered,
  errorFromBody,
} from './errors/latchkey-error.js';
import { InstanceRegistrar } from './instance/instance-registrar.js';
import { QueueClient } from './locks/queue-client.js';
import { LocalMutexes } from './locks/local-mutexes.js';
import type { ConnectionEnd, Connector } from './ports/connector.js';
import { isForLeader } from './requests/operation-traits.js';
import { RequestPipeline } from './requests/request-pipeline.js';
import { HeartbeatStarter } from './session/heartbeat-starter.js';
import type { KeptLease } from './session/kept-lease.js';
import { LeaseGranter } from './session/lease-granter.js';
import { SessionKeeper } from './session/session-keeper.js';
import { listenForAbort, stopListening } from './waiting/shared-signal.js';
import { WatchHub } from './watch/watch-hub.js';
import { awaitLastWrites } from './requests/last-writes.js';
import { TimedHolds } from './locks/timed/timed-holds.js';
import { StartedWork } from './work/started-work.js';

/** The parts of one client, wired together. Uses no clock or socket of Node: the simulator runs it under virtual time. */
export class ClientCore {
  readonly events = new EventHub<ClientEvents>();
  readonly work: StartedWork = new StartedWork();
  readonly sleeps: Sleeps;
  readonly requests: RequestPipeline;
  readonly watches: WatchHub;
  readonly queues: QueueClient;
  readonly timedHolds: TimedHolds;
  readonly config: ConfigParts;
  readonly granter: LeaseGranter;
  readonly heartbeatStarter: HeartbeatStarter;
  readonly instance: InstanceInfo | null;
  readonly #registrar: InstanceRegistrar | null;
  readonly sessions: SessionKeeper;
  readonly #connection: FailoverConnection;
  readonly #probe: LivenessProbe;
  readonly #endpoints: EndpointStates;
  readonly #identity = new ClusterIdentity();
  readonly #serviceCheck: ServiceCheck;
  readonly #closing = new AbortController();
  /** Aborts when `close()` begins. */
  readonly closing: AbortSignal = this.#closing.signal;
  #defaultMaxStallMs = Infinity;
  #historyId: string | null = null;
  #credentials: Credentials;
  #prefersLeader = false;
  #rejectOpening: (error: unknown) => void = () => undefined;
  #closed: Promise<void> | null = null;

  constructor(
    readonly platform: ClientPlatform,
    private readonly settings: ClientSettings,
  ) {
    const { clock, random, heartbeat, newLeaseId } = platform;
    this.#credentials = settings.credentials?.() ?? {};
    this.#endpoints = new EndpointStates(settings.endpoints);
    setMaxListeners(0, this.closing);
    this.#connection = this.#createConnection();
    const sessionNeeded = (): void => this.heartbeatStarter.start();
    const whyUnanswered = (): string => this.describeEndpoints();
    this.requests = new RequestPipeline({
      clock,
      random,
      requestTimeoutMs: settings.requestTimeoutMs,
      send: (frame) => this.#send(frame),
      sessionNeeded,
      sessionRefused: (session) => this.sessions.refused(session),
      whyUnanswered,
      isLinkBusy: () => this.#probe.isLinkBusy,
      expectMove: (ended) => this.#connection.expectMove(ended),
      nodeUseless: (reason) => this.#connection.failOver(reason),
    });
    this.watches = new WatchHub(this.requests, clock, (reason) => this.#historyChanged(reason));
    ({ probe: this.#probe, serviceCheck: this.#serviceCheck } = createNodeChecks({
      clock,
      requests: this.requests,
      connection: this.#connection,
      endpointCount: settings.endpoints.length,
      isListening: () => this.watches.size + this.queues.heldCount > 0,
    }));
    const carried = (leaseId: string): object => this.config.readers.accepted(leaseId);
    this.granter = new LeaseGranter({ requests: this.requests, heartbeat, clock, newLeaseId, carried });
    this.instance = settings.instance ?? null;
    this.#registrar = this.instance === null ? null : new InstanceRegistrar(this.requests, clock, this.instance);
    this.sessions = new SessionKeeper({
      clock,
      granter: this.granter,
      ttlMs: settings.sessionTtlMs,
      requested: (leaseId) => this.#registrar?.granting(leaseId),
      sessionChanged: (lease) => this.#sessionChanged(lease),
      inJeopardy: (lease) => this.events.emit('sessionJeopardy', { remainingMs: lease.remainingMs }),
      lost: (lease, error) => this.#sessionLost(lease, error),
      limitReached: (error) => this.requests.refuseWaitingWrites(error),
      failed: (error) => this.#rejectOpening(error),
    });
    const { requests, watches, granter, work } = this;
    const sleeps = (this.sleeps = new Sleeps(clock));
    const { sessionTtlMs } = settings;
    this.queues = new QueueClient({
      requests,
      watches,
      clock,
      work,
      sleeps,
      mutexes: new LocalMutexes(clock),
      instance: this.instance,
      sessions: this.sessions,
      sessionNeeded,
      abandoned: granter.abandoned,
      whyUnanswered,
    });
    this.timedHolds = new TimedHolds({ clock, requests, granter, newLeaseId });
    this.heartbeatStarter = new HeartbeatStarter({ heartbeat, clock, granter, sessions: this.sessions, sessionTtlMs });
    watches.contact.onConfirming = () => this.heartbeatStarter.renewAlong();
    const readers = new ReaderRegistry({ requests, sleeps, clock, random });
    const observed = observeReveals(observeConfigWrites(requests), readers);
    this.config = { requests: observed, watches, sleeps, work, readers, endpoints: this.#endpoints, whyUnanswered };
  }

  get session(): KeptLease | null {
    return this.sessions.current;
  }

  get endpoint(): string | null {
    return this.#connection.connectedEndpoint;
  }

  get heartbeat(): 'worker' | 'main' {
    return this.platform.heartbeat.thread;
  }

  deadlineMs(): number {
    return this.platform.clock.nowMs() + this.settings.requestTimeoutMs;
  }

  /** Connects and makes the session. On any failure the client is closed and the promise rejects. */
  async open(signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    this.heartbeatStarter.open();
    if (this.settings.waitForCluster === false) {
      this.#connection.start();
      return this.sessions.start();
    }
    const { requestTimeoutMs } = this.settings;
    const timer = this.platform.clock.setTimer(requestTimeoutMs, () => {
      this.#rejectOpening(unanswered(`no connection within ${requestTimeoutMs} ms`, this.describeEndpoints()));
    });
    const onAbort = (): void => this.#rejectOpening(signal?.reason);
    listenForAbort(signal, onAbort);
    try {
      await new Promise<void>((resolve, reject) => {
        this.#rejectOpening = reject;
        this.#connection.start();
        this.sessions.start();
        this.sessions.whenReady().then(() => {
          timer.cancel();
          void this.#connection.survey?.awaited.then(resolve);
        }, reject);
      });
    } catch (error) {
      this.#shutDown();
      throw error;
    } finally {
      this.#rejectOpening = () => undefined;
      timer.cancel();
      stopListening(signal, onAbort);
    }
  }

  /**
   * Switches to new credentials after checking them with a node. Without a connection or a session there is nothing to
   * check them against, so they are accepted unchecked.
   */
  async changeCredentials(change: Credentials): Promise<void> {
    if (this.#closed !== null) throw new ClientClosedError();
    const { endpoint, session } = this;
    const { clock, connector } = this.platform;
    if (endpoint !== null && session !== null) {
      const open: Connector['open'] = (url, listener) =>
        connector.open(url, listener, { ...this.#credentials, ...change });
      await tryCredentials({ endpoint, clock, connector: { open } }, session.id, this.settings.requestTimeoutMs);
    }
    this.useCredentials(change);
  }

  useCredentials(change: Credentials): void {
    this.#credentials = { ...this.#credentials, ...change };
    this.#endpoints.forgetFailures();
    this.#refuseAll(null);
    this.platform.heartbeat.setCredentials(this.#credentials);
    this.#connection.setCredentials(this.#credentials);
  }

  /** Ends all work and aborts every signal, but keeps the session, so that a function which still runs keeps its lock. */
  stop(): void {
    if (this.closing.aborted) return;
    this.#closing.abort(new ClientClosedError());
    this.#connection.survey?.stop();
    this.queues.stop();
    this.#stopFollowing();
  }

  #stopFollowing(): void {
    this.timedHolds.close();
    this.config.readers.close();
    this.watches.close();
  }

  /** Ends the session, whatever runs under it. See `awaitLastWrites`. */
  close(writesUntilMs: () => number = () => -Infinity): Promise<void> {
    this.#closed ??= this.#close(writesUntilMs);
    return this.#closed;
  }

  async #close(writesUntilMs: () => number): Promise<void> {
    this.#closing.abort(new ClientClosedError());
    this.sessions.close();
    this.#registrar?.close();
    this.queues.close();
    this.timedHolds.close();
    // The client's own readers still check its last writes, which the end of the session would overtake.
    if (!this.requests.order.hasSettings()) this.#stopFollowing();
    const parts = { order: this.requests.order, sleeps: this.sleeps, clock: this.platform.clock };
    const deadlineMs = this.granter.live.length > 0 ? await awaitLastWrites(parts, writesUntilMs) : 0;
    this.#stopFollowing();
    // A lease that is not revoked in time expires. Loop, because a grant in flight may add one meanwhile.
    while (this.granter.live.length > 0)
      await Promise.allSettled(this.granter.live.map((lease) => this.granter.revoke(lease, deadlineMs)));
    this.#shutDown();
  }

  #createConnection(): FailoverConnection {
    const { clock, random, connector } = this.platform;
    return new FailoverConnection({
      credentials: this.#credentials,
      endpoints: this.settings.endpoints,
      identity: this.#identity,
      survey: { holdWrites: () => this.requests.holdWrites('all'), changed: () => this.#refuseAll(null) },
      connector,
      clock,
      random,
      awaitsAnswers: () => this.requests.hasInFlight,
      listener: {
        connected: (endpoint) => this.#connected(endpoint),
        disconnected: (endpoint, reason) => this.#disconnected(endpoint, reason),
        history: (historyId) => this.#historyAnnounced(historyId),
        leaderKnown: (isKnown) => this.watches.leaderKnown(isKnown),
        connectFailed: (endpoint, end) => this.#connectFailed(endpoint, end),
        responses: (frame) => {
          this.#heard();
          this.requests.responses(frame);
        },
        watch: (frame) => {
          this.#heard();
          this.queues.evictions.frame(frame);
          this.timedHolds.frame(frame);
          this.config.readers.frame(frame);
          this.watches.frame(frame);
        },
      },
    });
  }

  #historyAnnounced(historyId: string | null): void {
    if (historyId !== this.#historyId) {
      this.#historyId = historyId;
      this.platform.heartbeat.setHistory?.(historyId);
    }
    this.watches.history.announced(historyId);
  }

  #shutDown(): void {
    this.sessions.close();
    this.#registrar?.close();
    this.granter.close();
    this.heartbeatStarter.close();
    this.platform.heartbeat.close();
    this.#probe.stop();
    this.#connection.close();
    this.requests.close();
    this.sleeps.close();
    this.platform.signIn?.stop();
    this.#closed ??= Promise.resolve();
  }

  #send(frame: RequestFrame): void {
    this.#connection.send(frame);
    if (this.#prefersLeader || !frame[2].some(([, request]) => isForLeader(request))) return;
    this.#prefersLeader = true;
    this.#connection.preferLeader();
  }

  /** Reconfirms the leases at once: the heartbeat may not notice the change for a third of the TTL. */
  #historyChanged(reason: string): void {
    this.granter.reconfirm();
    this.config.readers.historyChanged();
    this.events.emit('historyChanged', { reason });
  }

  /** Sets `maxStallMs`, unless the application has. */
  limitStalls(defaultMs: number): void {
    this.#defaultMaxStallMs = defaultMs;
    const { maxStallMs = defaultMs, sessionTtlMs } = this.settings;
    const policy = { maxStallMs, sessionTtlMs, session: this.session?.id ?? null, instance: this.instance };
    this.platform.heartbeat.setStallPolicy?.(policy);
  }

  #sessionChanged(lease: KeptLease | null): void {
    this.limitStalls(this.#defaultMaxStallMs);
    this.#registrar?.sessionChanged(lease?.id ?? null);
    this.requests.setSession(lease?.id ?? null);
    this.config.readers.sessionChanged(lease);
  }

  #sessionLost(lease: KeptLease, error: SessionLostError): void {
    this.requests.endSession(lease.id, error);
    // The application has not used this session. Adding a listener may replace it, which must not notify that listener.
    if (!this.heartbeatStarter.isStarted) return;
    // Deferred, so that the abort signals of everything held under the session fire first.
    void Promise.resolve().then(() => this.events.emit('sessionLost', { error }));
  }

  #heard(): void {
    this.#probe.heard();
    this.#connection.trust();
  }

  #connected(endpoint: string): void {
    this.#endpoints.forgetFailures();
    this.#refuseAll(null);
    this.#probe.start();
    this.heartbeatStarter.connected();
    this.requests.connected();
    this.#registrar?.connected();
    this.watches.connected();
    this.queues.evictions.connected();
    this.timedHolds.connected();
    this.config.readers.connected();
    this.events.emit('connected', { endpoint });
  }

  #disconnected(endpoint: string, reason: string): void {
    this.#probe.stop();
    this.watches.disconnected();
    this.queues.evictions.disconnected();
    this.timedHolds.disconnected();
    this.config.readers.disconnected();
    this.requests.disconnected();
    this.#serviceCheck.disconnected();
    this.#endpoints.left(endpoint, reason);
    this.events.emit('disconnected', { endpoint, reason });
  }

  #connectFailed(endpoint: string, end: ConnectionEnd): void {
    this.#endpoints.failed(endpoint, end);
    if (end.error !== null && this.#endpoints.isHopeless) this.#rejectOpening(errorFromBody(end.error));
    if (!this.#endpoints.haveAllFailed) return;
    const refusal = this.#endpoints.refusalOfCredentials((each) => this.#identity.trusts(each));
    this.#refuseAll(refusal === null ? null : errorFromBody(refusal));
  }

  #refuseAll(refusal: LatchkeyError | null): void {
    const conflict = this.#connection.survey?.conflict ?? null;
    if (conflict !== null) this.#rejectOpening(conflict);
    const error = conflict ?? refusal;
    this.requests.refuseAll(error);
    this.watches.refuseAll(error);
  }

  /** The state of each endpoint that was tried, to explain a time-out. */
  describeEndpoints(): string {
    const { lastRefusal } = this.requests;
    const unserved = `the request was not served${lastRefusal === undefined ? '' : `: ${lastRefusal}`}`;
    const waiting = this.#probe.isTransferring ? 'a large message is still crossing the link' : unserved;
    const state = this.#connection.isLeaderless ? LEADERLESS : `connected, but ${waiting}`;
    return this.#endpoints.describe(this.endpoint, state, this.#connection.attempts);
  }
}
