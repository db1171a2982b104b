import type { Socket } from 'node:net';
import type { PartLogger } from '@latchkey/node-service';
import type { Contact } from '@latchkey/replica';
import { eventLoopScheduler } from '@latchkey/scheduler';
import type { ForwardedClient } from '../../admission/forwarded-clients.js';
import { dial } from './dial.js';
import { LINK_BEAT_MS, MAX_ADDRESSES, MAX_MISSED_BEATS, TUNNEL_TIMEOUT_MS } from './limits.js';
import type { Report } from './messages.js';
import type { TunnelKeys } from './tunnel-keys.js';

const FIRST_RETRY_MS = 50;
const MAX_RETRY_MS = 1_000;
/** A process that has ended is replaced sooner than this, and is not worth a warning. */
const WARN_AFTER_MS = 1_000;
/** The warning is logged once, so it waits for the reason of each address. A dial has three steps. */
const MAX_WAIT_FOR_REASONS_MS = 3 * TUNNEL_TIMEOUT_MS;
const DIAL_COST_MS = 0.5;
const REMEDY =
  "Let the processes reach each other's client port: set LATCHKEY_CLIENT_HOST so that each listens beyond loopback, " +
  'and LATCHKEY_ADVERTISE_ADDRESS if the others know it by another address';

type TargetOptions = {
  readonly keys: TunnelKeys;
  readonly listensBeyondLoopback: boolean;
  readonly logger: PartLogger;
  onLinkChanged(): void;
  /** Called with every report, and when the link goes down. */
  onReport(): void;
};

/** The process that this one forwards to: a standing link, on which it reports, and a tunnel for each client. */
export class Target {
  private link: { readonly address: string; readonly report: Report } | null = null;
  private readonly connections = new Set<() => void>();
  private readonly failures = new Map<string, string>();
  private readonly retries = new Map<string, NodeJS.Timeout>();
  private readonly beat = setInterval(() => this.onBeat(), LINK_BEAT_MS).unref();
  private missedBeats = 0;
  private downSinceMs = performance.now();
  private hasWarned = false;
  private isClosed = false;

  constructor(
    readonly contact: Contact,
    private readonly options: TargetOptions,
  ) {
    this.seekEverywhere();
  }

  /** Null while the link is down. */
  get report(): Report | null {
    return this.link?.report ?? null;
  }

  /** Resolves to null if the process cannot be reached, or no longer takes what its link has reported. */
  async openTunnel(client: ForwardedClient): Promise<Socket | null> {
    await new Promise<void>((resolve) => eventLoopScheduler.admit(DIAL_COST_MS, resolve));
    const { link } = this;
    if (link === null) return null;
    return new Promise((resolve) =>
      this.connect(
        link.address,
        client,
        (tunnel, { takes }) => (takes === link.report.takes ? resolve(tunnel) : tunnel.destroy()),
        () => resolve(null),
      ),
    );
  }

  /** Logs once for each time that the link is down for more than a moment. */
  warnIfUnreachable(): void {
    if (this.link !== null || this.hasWarned) return;
    const hasReasons = this.contact.addresses.slice(0, MAX_ADDRESSES).every((address) => this.failures.has(address));
    if (performance.now() - this.downSinceMs < (hasReasons ? WARN_AFTER_MS : MAX_WAIT_FOR_REASONS_MS)) return;
    this.hasWarned = true;
    const tried = this.contact.addresses.map((address) => `${address} (${this.failures.get(address) ?? 'no answer'})`);
    this.options.logger.warn(`cannot reach the active process at ${tried.join(', ')}. ${REMEDY}`);
  }

  close(): void {
    this.isClosed = true;
    this.link = null;
    clearInterval(this.beat);
    for (const timer of this.retries.values()) clearTimeout(timer);
    for (const destroy of this.connections) destroy();
  }

  private seekEverywhere(): void {
    for (const address of this.contact.addresses.slice(0, MAX_ADDRESSES)) this.seek(address, FIRST_RETRY_MS);
  }

  /** Tries one address until a link is up, at this address or another. */
  private seek(address: string, retryMs: number): void {
    if (this.link !== null || this.isClosed) return;
    let isLink = false;
    const onReport = (tunnel: Socket, report: Report): void => {
      if (!isLink && this.link !== null) return void tunnel.destroy();
      this.link = { address, report };
      this.missedBeats = 0;
      this.options.onReport();
      if (!isLink) this.onLinkUp(address);
      isLink = true;
    };
    this.connect(address, undefined, onReport, (reason) => {
      if (this.isClosed) return;
      if (isLink) return this.onLinkDown();
      this.failures.set(address, reason);
      clearTimeout(this.retries.get(address));
      const again = (): void => this.seek(address, Math.min(2 * retryMs, MAX_RETRY_MS));
      this.retries.set(address, setTimeout(again, retryMs).unref());
    });
  }

  private connect(
    address: string,
    client: ForwardedClient | undefined,
    onReport: (tunnel: Socket, report: Report) => void,
    onClosed: (reason: string) => void,
  ): void {
    const { keys, listensBeyondLoopback } = this.options;
    const destroy = dial({
      keys,
      address,
      publicKey: this.contact.publicKey,
      greeting: { listensBeyondLoopback, client },
      onReport,
      onClosed: (reason) => {
        this.connections.delete(destroy);
        onClosed(reason);
      },
    });
    this.connections.add(destroy);
  }

  private onLinkUp(address: string): void {
    if (this.hasWarned) this.options.logger.info('reached the active process', { address });
    this.hasWarned = false;
    this.failures.clear();
    this.options.onLinkChanged();
  }

  private onLinkDown(): void {
    this.link = null;
    this.downSinceMs = performance.now();
    this.options.onReport();
    this.options.onLinkChanged();
    this.seekEverywhere();
  }

  /** Counts beats instead of time, so that a pause of this process is not taken for the other's silence. */
  private onBeat(): void {
    this.missedBeats += 1;
    if (this.link !== null && this.missedBeats > MAX_MISSED_BEATS) for (const destroy of this.connections) destroy();
  }
}
