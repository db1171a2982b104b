import { expect, it, vi } from 'vitest';
import { SuspendDetector } from '../session/suspend-detector.js';
import { nodeClock } from './node-clock.js';

const HOUR_MS = 3_600_000;

it("shows a suspend, in which only the system's time of day advances", () => {
  const detector = new SuspendDetector(nodeClock, () => undefined);
  const startedAtMs = nodeClock.nowMs();
  expect(detector.since(startedAtMs)).toBeNull();
  const now = Date.now.bind(Date);
  vi.spyOn(Date, 'now').mockImplementation(() => now() + HOUR_MS);
  expect(detector.since(startedAtMs)?.gapMs).toBeGreaterThan(HOUR_MS / 2);
});
