import { onTestFinished, vi } from 'vitest';
import { PeerNetwork } from '../../../libs/testing/src/peer-network.js';

type IsSlow = (to: string, from: string) => boolean;
type SlowLinks = { readonly hold: (isSlow: IsSlow) => void; readonly release: () => void };

/** Lets a test delay the messages between the nodes of a cluster that it starts afterwards. They keep their order. */
export function slowLinks(): SlowLinks {
  const held: (() => void)[] = [];
  let isHeld: IsSlow | null = null;
  const original = Reflect.get(PeerNetwork.prototype, 'transport');
  const spy = vi.spyOn(PeerNetwork.prototype, 'transport');
  spy.mockImplementation(function (this: PeerNetwork, id) {
    const transport = original.call(this, id);
    return {
      ...transport,
      send: (to, message) =>
        isHeld?.(to, id) === true ? void held.push(() => transport.send(to, message)) : transport.send(to, message),
    };
  });
  onTestFinished(() => spy.mockRestore());
  return {
    hold: (isSlow) => void (isHeld = isSlow),
    release: () => {
      isHeld = null;
      for (const send of held.splice(0)) send();
    },
  };
}
