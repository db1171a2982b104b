import { beforeEach, describe, expect, it, vi } from 'vitest';
import { CronOnce, type CronContext, type CronOnceOptions } from '../index.js';
import { cluster, Gate, logged, startReplica } from '../test-support/replicas.js';

const MINUTE_MS = 60_000;
let starts: string[];

beforeEach(() => {
  starts = [];
  vi.useFakeTimers({ now: new Date('2030-01-01T00:00:00Z'), toFake: ['Date', 'setTimeout', 'clearTimeout'] });
});

function startJob(
  work?: () => unknown,
  expression: string = '* * * * *',
  options: CronOnceOptions = {},
): ReturnType<typeof startReplica> {
  class Reports {
    @CronOnce(expression, options)
    async write({ fireTime }: CronContext): Promise<void> {
      starts.push(fireTime.toISOString().slice(11, 16));
      await work?.();
    }
  }
  return startReplica({ providers: [Reports] });
}

async function passMinutes(count: number): Promise<void> {
  for (let minute = 0; minute < count; minute += 1) {
    await vi.advanceTimersByTimeAsync(MINUTE_MS);
    await cluster.advanceTime(2_000);
  }
}

describe('@CronOnce', () => {
  it('starts each fire time once on three replicas, through a leader change and failing runs', async () => {
    for (let replica = 0; replica < 3; replica += 1) await startJob(() => Promise.reject(new Error('no paper')));
    await passMinutes(1);
    vi.advanceTimersByTime(MINUTE_MS);
    await cluster.killLeader();
    await cluster.advanceTime(5_000);
    await passMinutes(1);
    expect(starts).toEqual(['00:01', '00:02', '00:03']);
    expect(logged).toEqual(Array(3).fill('Reports.write failed: Error: no paper'));
  });

  it('does not repeat fire times on a replica whose clock is three periods behind', async () => {
    const ahead = await startJob();
    await passMinutes(3);
    await ahead.close();
    vi.setSystemTime(Date.now() - 3 * MINUTE_MS);
    await startJob();
    await passMinutes(4);
    expect(starts).toEqual(['00:01', '00:02', '00:03', '00:04']);
    expect(logged.join()).toContain("check the replicas' clocks");
  });

  it('skips a fire time rather than overlap a long run', async () => {
    const gate = new Gate();
    await startJob(gate.pass);
    await passMinutes(1);
    await startJob();
    await passMinutes(1);
    await cluster.advanceTime(MINUTE_MS);
    gate.open();
    await cluster.advanceTime(100);
    await passMinutes(1);
    expect(starts).toEqual(['00:01', '00:03']);
    expect(logged.join()).toContain('skips 2030-01-01T00:02');
  });

  it('runs late after a short outage, in the given time zone', async () => {
    await startJob(undefined, '1 9 * * *', { timeZone: 'Asia/Tokyo' });
    const killed = [await cluster.killLeader(), await cluster.killLeader()];
    await passMinutes(1);
    await cluster.advanceTime(20_000);
    for (const id of killed) await cluster.restart(id);
    await cluster.advanceTime(20_000);
    expect(starts).toEqual(['00:01']);
  });

  it('refuses wrong schedules and duplicate names', async () => {
    expect(() => CronOnce('61 * * * *')).toThrow('minute');
    expect(() => CronOnce('0 0 30 2 *')).toThrow('never fires');
    expect(() => CronOnce('* * * * *', { timeZone: 'Mars/Olympus' })).toThrow('Mars/Olympus');
    class Twins {
      @CronOnce('@daily', { name: 'job' }) a(): void {}
      @CronOnce('@daily', { name: 'job' }) b(): void {}
    }
    await expect(startReplica({ providers: [Twins] })).rejects.toThrow('Twins.a and Twins.b');
  });
});
