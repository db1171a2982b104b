type DataListener = (data: unknown) => void;

/** What the Engine.IO sockets of a dialler and of an acceptor have in common. */
type Engine = {
  listeners(event: 'data'): readonly unknown[];
  removeAllListeners(event: 'data'): unknown;
  on(event: 'data', listener: DataListener): unknown;
};

/**
 * Passes binary messages from Engine.IO straight to `receive`, which spares each of them Socket.IO's packets, emitters
 * and tick. Text still goes to Socket.IO, whose listener is the only one.
 *
 * Call it once the peer is authenticated: until then, Socket.IO closes a connection on which a frame arrives. Frames
 * that Socket.IO has already taken are delivered before the next read, so they stay in order.
 */
export function receiveDirectly(engine: Engine, receive: (frame: Buffer) => void): void {
  // The two libraries type their listeners as `Function`.
  const listeners = [...engine.listeners('data')] as readonly DataListener[];
  engine.removeAllListeners('data');
  engine.on('data', (data) => (Buffer.isBuffer(data) ? receive(data) : listeners.forEach((each) => each(data))));
}
