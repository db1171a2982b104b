import { describe, expect, it } from 'vitest';
import { describeSamples, idleKinds, slopePerHour, trendsOf, type Sample } from './soak-report.js';

const samplesOf = (partOf: (minute: number) => Partial<Sample>): Sample[] =>
  Array.from({ length: 60 }, (_, minute) => ({
    minute,
    leader: 'n1',
    readings: [],
    successes: {},
    failures: {},
    ...partOf(minute),
  }));

describe('the soak report', () => {
  it('finds a slope through outliers, and none in too few points', () => {
    const points = Array.from({ length: 30 }, (_, minute) => ({ minute, value: minute > 27 ? 900 : minute / 2 }));
    expect(slopePerHour(points)).toBe(30);
    expect(slopePerHour(points.slice(0, 3))).toBeNull();
  });

  it('shows a leak that restarts would hide, without the warm-up of the run and of each process', () => {
    const samples = samplesOf((minute) => ({
      readings: [{ subject: 'n2', pid: minute < 30 ? 1 : 2, levels: { heap: minute % 30 } }],
    }));
    const trends = trendsOf(samples, 10).map(({ subject, points }) => [
      subject,
      points[0]?.minute,
      slopePerHour(points),
    ]);
    expect(trends).toEqual([
      ['n2 (pid 1)', 10, 60],
      ['n2 (pid 2)', 32, 60],
    ]);
    expect(describeSamples(samples, 10)).toMatch(/n2 \(pid 2\) +heap +32\.0-59\.0 +2\.00 +29\.00 +15\.00 +60\.00/);
  });

  it('names work that never succeeded or has stopped', () => {
    const samples = samplesOf((minute) => ({ successes: { lock: 1, cron: minute < 40 ? 1 : 0 } }));
    expect(idleKinds(samples, ['lock', 'cron', 'sync'])).toEqual(['cron', 'sync']);
    expect(describeSamples(samples, 10)).toContain('  cron: 40\n  lock: 60');
  });
});
