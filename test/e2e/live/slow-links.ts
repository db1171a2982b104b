import type { PeerMessage } from '@latchkey/replica';
import { onTestFinished, vi } from 'vitest';
import { PeerNetwork } from '../../../libs/testing/src/peer-network.js';

type Selects = (to: string, from: string, message: PeerMessage) => boolean;
type SlowLinks = {
  readonly hold: (isSlow: Selects) => void;
  /** As a full queue does, without closing the connection. */
  readonly drop: (isLost: Selects) => void;
  readonly release: () => void;
};

/** Lets a test delay or drop the messages between the nodes of a cluster that it starts afterwards. They keep their order. */
export function slowLinks(): SlowLinks {
  const held: (() => void)[] = [];
  let isHeld: Selects | null = null;
  let isDropped: Selects | null = null;
  const original = Reflect.get(PeerNetwork.prototype, 'transport');
  const spy = vi.spyOn(PeerNetwork.prototype, 'transport');
  spy.mockImplementation(function (this: PeerNetwork, id) {
    const transport = original.call(this, id);
    return {
      ...transport,
      send: (to, message) => {
        if (isDropped?.(to, id, message) === true) return;
        if (isHeld?.(to, id, message) === true) held.push(() => transport.send(to, message));
        else transport.send(to, message);
      },
    };
  });
  onTestFinished(() => spy.mockRestore());
  return {
    hold: (isSlow) => void (isHeld = isSlow),
    drop: (isLost) => void (isDropped = isLost),
    release: () => {
      isHeld = isDropped = null;
      for (const send of held.splice(0)) send();
    },
  };
}
