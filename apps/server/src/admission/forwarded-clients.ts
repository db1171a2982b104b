import type { Socket } from 'node:net';

/** What a standby has seen of a client whose connection it forwards. */
export type ForwardedClient = {
  readonly isEncrypted: boolean;
  /** Whether the client presented a certificate, which the standby verified. */
  readonly hasCertificate: boolean;
  readonly certificateSubject?: string | undefined;
  /** The names of the standby's machine, under which a browser may have reached it. */
  readonly hostNames: readonly string[];
};

const tunnels = new WeakMap<Socket, { readonly forwarder: string; readonly client: ForwardedClient }>();

/** Call it only once the tunnel is known to come from a process of this node. */
export const markForwarded = (tunnel: Socket, forwarder: string, client: ForwardedClient): void =>
  void tunnels.set(tunnel, { forwarder, client });

/** Undefined for a direct connection. */
export const forwardedClientOf = (socket: Socket): ForwardedClient | undefined => tunnels.get(socket)?.client;

/** The public key of the standby that the connection came through, or null for a direct one. */
export const forwarderOf = (socket: Socket): string | null => tunnels.get(socket)?.forwarder ?? null;
