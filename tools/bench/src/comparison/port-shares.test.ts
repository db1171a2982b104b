import { expect, it, onTestFinished } from 'vitest';
import { freePorts, takePortShare } from '../../../../test/support/launcher/free-ports.js';

const SHARES = 100;

it('never gives two shares the same port, also after they wrap around', async () => {
  onTestFinished(() => takePortShare(0, 1));
  const owners = new Map<number, number>();
  for (const share of [0, 1, 2]) {
    takePortShare(share, SHARES);
    for (let count = 0; count < 20; count += 1) {
      for (const port of await freePorts(6)) {
        expect(owners.get(port) ?? share).toBe(share);
        owners.set(port, share);
      }
    }
  }
  expect(owners.size).toBeLessThan(3 * 20 * 6);
});
