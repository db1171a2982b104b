import { beforeEach, describe, expect, it, vi } from 'vitest';
import { recordTelemetry } from '../../../../../test/support/telemetry.js';
import { Latchkey } from '../../index.js';
import { CronOnce, type CronContext, type CronOnceOptions } from '../index.js';
import { parseSchedule } from '../../cron/schedule.js';
import { cluster, Gate, logged, startReplica, useReplicas } from '../test-support/replicas.js';

useReplicas();

const MINUTE_MS = 60_000;
let starts: string[];

beforeEach(() => {
  starts = [];
  vi.useFakeTimers({ now: new Date('2030-01-01T00:00:00Z'), toFake: ['Date', 'setTimeout', 'clearTimeout'] });
});

function startJob(
  work?: () => unknown,
  expression: Parameters<typeof CronOnce>[0] = '* * * * *',
  options: CronOnceOptions = {},
): ReturnType<typeof startReplica> {
  class Reports {
    @CronOnce(expression, { name: 'Reports.write', ...options })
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
  it('has a span for each run, inside that of its lock', async () => {
    const { spans } = recordTelemetry();
    await startJob(() => Promise.reject(new RangeError('no paper')));
    await passMinutes(1);
    expect(spans('latchkey.cron.run')).toMatchObject([
      {
        attributes: { 'latchkey.cron.fire_time': '2030-01-01T00:01:00.000Z', 'error.type': 'RangeError' },
        parentSpanContext: spans('latchkey.lock.hold').at(-1)?.spanContext(),
      },
    ]);
  });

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

  it('lets an idle replica wait for each fire time during a long run', async () => {
    const gate = new Gate();
    await startJob(gate.pass);
    await passMinutes(1);
    await startJob();
    await passMinutes(2);
    await cluster.advanceTime(MINUTE_MS);
    gate.open();
    await cluster.advanceTime(100);
    expect(starts).toEqual(['00:01', '00:03']);
  });

  it("logs the fire times that passed while no replica was up, and runs the last minute's", async () => {
    const first = await startJob();
    await passMinutes(1);
    await first.close();
    await passMinutes(2);
    await startJob();
    await passMinutes(1);
    expect(logged).toEqual([expect.stringMatching(/ran on no replica .* from \S+T00:02\S+ until \S+T00:03/)]);
    expect(starts).toEqual(['00:01', '00:03', '00:04']);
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

  it('skips a fire time that an outage delays by more than a minute', async () => {
    await startJob(undefined, '1 0 * * *', { timeZone: 'UTC' });
    const killed = [await cluster.killLeader(), await cluster.killLeader()];
    await passMinutes(2);
    await cluster.advanceTime(MINUTE_MS);
    for (const id of killed) await cluster.restart(id);
    await cluster.advanceTime(20_000);
    await passMinutes(1);
    expect(starts).toEqual([]);
    expect(logged.join()).toContain('T00:01');
  });

  it('reads a schedule from a function at the start, and names one that is missing', async () => {
    const { points } = recordTelemetry();
    await startJob(undefined, () => '*/2 * * * *');
    await passMinutes(2);
    expect(starts).toEqual(['00:02']);
    expect(await points('latchkey.cron.last_success')).toMatchObject([{ value: Date.now() / 1_000 }]);
    expect(await points('latchkey.cron.run.duration')).toMatchObject([
      { attributes: { 'latchkey.cron.outcome': 'succeeded' } },
    ]);
    expect(() => CronOnce(undefined as never)).toThrow('before ConfigModule has read .env');
    await expect(startJob(undefined, () => undefined)).rejects.toThrow(/Reports.write .* it is undefined/);
  });

  it("keeps its records away from a test's spies on kv", async () => {
    const { kv } = (await startJob()).get(Latchkey);
    const spies = [vi.spyOn(kv, 'put'), vi.spyOn(kv, 'txn')];
    await passMinutes(1);
    expect(starts).toEqual(['00:01']);
    for (const spy of spies) expect(spy).not.toHaveBeenCalled();
  });

  it('runs under a double of its lock that has no signal', async () => {
    const run = (work: (held: object) => unknown): unknown => work({ lock: { assertHeld: () => undefined } });
    vi.spyOn((await startJob()).get(Latchkey), 'lock').mockReturnValue({ run } as never);
    await passMinutes(1);
    expect(starts).toEqual(['00:01']);
    expect(logged).toEqual([]);
  });

  it('repeats a run with catchUp whose pool onModuleDestroy has closed', async () => {
    class Billing {
      closePool?: (error: Error) => void;
      @CronOnce('1 0 * * *', { name: 'Billing.bill', catchUp: true }) bill() {
        return starts.push('bill') === 1 ? new Promise((_, reject) => (this.closePool = reject)) : undefined;
      }
      onModuleDestroy() {
        this.closePool?.(new Error('the pool is closed'));
      }
    }
    const old = await startReplica({ providers: [Billing] });
    await passMinutes(1);
    const closed = old.close();
    await cluster.advanceTime(100);
    await vi.advanceTimersByTimeAsync(10_000);
    await closed;
    const client = (await startReplica({ providers: [Billing] })).get(Latchkey);
    await cluster.advanceTime(100);
    expect(await client.job('Billing.bill').history()).toMatchObject([
      { outcome: 'succeeded', attempt: 1 },
      { outcome: 'interrupted' },
    ]);
  });

  it.each([true, () => true])('needs no schedule for a job that is disabled by %s', async (disabled) => {
    const replica = await startJob(undefined, () => undefined, { disabled });
    await passMinutes(1);
    expect([starts, await replica.get(Latchkey).job('Reports.write').status()]).toEqual([[], null]);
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

describe('cron schedules', () => {
  const fireTimes = (expression: string, from: string, count: number): string[] => {
    const schedule = parseSchedule(expression, 'Europe/Berlin');
    let ms = Date.parse(from);
    return Array.from({ length: count }, () => new Date((ms = schedule(ms))).toISOString().slice(8, 16));
  };

  it('accepts a step from a single value', () => {
    expect(fireTimes('0 0/5 8-20 * * *', '2027-01-04T19:52Z', 2)).toEqual(['04T19:55', '05T07:00']);
  });

  it.each(['30 2,14 * * *', '0 30 2,14 * * *', '30 2-2,14 * * *'])(
    'fires %s twice on the days on which the clocks change',
    (expression) => {
      expect(fireTimes(expression, '2027-03-27T23:00Z', 3)).toEqual(['28T01:00', '28T12:30', '29T00:30']);
      expect(fireTimes(expression, '2027-10-30T22:00Z', 3)).toEqual(['31T00:30', '31T13:30', '01T01:30']);
      // A replica that starts in the repeated hour.
      expect(fireTimes(expression, '2027-10-31T01:10Z', 1)).toEqual(['31T13:30']);
    },
  );

  it('keeps an hourly job hourly through the repeated hour', () => {
    expect(fireTimes('30 * * * *', '2027-10-31T00:00Z', 3)).toEqual(['31T00:30', '31T01:30', '31T02:30']);
  });
});
