import type { Socket } from 'node:net';
import { eventLoopScheduler } from '@latchkey/scheduler';
import { markForwarded } from '../../admission/forwarded-clients.js';
import { keepWhileOpen } from './client-port.js';
import { LINK_BEAT_MS, TUNNEL_TIMEOUT_MS } from './limits.js';
import { receive, send, type Greeting, type Report } from './messages.js';
import type { TunnelKeys } from './tunnel-keys.js';

const HANDSHAKE_COST_MS = 0.5;
const STRANGER = 'it does not find this process in its database';
const WOULD_EXPOSE = 'it listens on loopback only, and this process does not; give both the same LATCHKEY_CLIENT_HOST';

type GateOptions = {
  readonly keys: TunnelKeys;
  readonly listensBeyondLoopback: boolean;
  isOwnProcess(publicKey: string): Promise<boolean>;
  report(): Report;
  onClient(tunnel: Socket): void;
  onLinkEnded(): void;
};

/** Admits the tunnels of this node's other processes, and keeps them told of what this one takes. */
export class TunnelGate {
  private readonly links = new Set<Socket>();
  private readonly beat = setInterval(() => this.tellLinks(), LINK_BEAT_MS).unref();
  private readonly handshake: (socket: Socket) => void;

  constructor(private readonly options: GateOptions) {
    this.handshake = options.keys.acceptor((tunnel, callerKey) => {
      const timer = setTimeout(() => tunnel.destroy(), TUNNEL_TIMEOUT_MS).unref();
      let isGreeted = false;
      const stop = receive(tunnel, (greeting) => {
        if (isGreeted) return void tunnel.destroy();
        isGreeted = true;
        stop();
        // It is read only if it comes from a process of this node.
        this.admit(tunnel, callerKey, greeting as Greeting).then(
          () => tunnel.writableEnded || clearTimeout(timer),
          () => tunnel.destroy(),
        );
      });
    });
  }

  accept(socket: Socket): void {
    eventLoopScheduler.admit(HANDSHAKE_COST_MS, () => socket.destroyed || this.handshake(socket));
  }

  tellLinks(): void {
    for (const link of this.links) {
      if (link.writableNeedDrain) link.destroy();
      else send(link, this.options.report());
    }
  }

  close(): void {
    clearInterval(this.beat);
  }

  private async admit(tunnel: Socket, callerKey: string, greeting: Greeting): Promise<void> {
    const problem = await this.refusalOf(callerKey, greeting);
    if (!tunnel.writable) return;
    const report: Report = problem === null ? this.options.report() : { takes: 'none', problem, isRefusal: true };
    send(tunnel, report);
    if (problem !== null) return void tunnel.end();
    if (greeting.client === undefined)
      return keepWhileOpen(
        this.links,
        tunnel.once('close', () => this.options.onLinkEnded()),
      );
    if (report.takes === 'none') return void tunnel.end();
    markForwarded(tunnel, callerKey, greeting.client);
    this.options.onClient(tunnel);
    tunnel.resume();
  }

  private async refusalOf(callerKey: string, greeting: Greeting): Promise<string | null> {
    if (!(await this.options.isOwnProcess(callerKey))) return STRANGER;
    return greeting.listensBeyondLoopback && !this.options.listensBeyondLoopback ? WOULD_EXPOSE : null;
  }
}
