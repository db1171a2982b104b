// @module-tag posix
import { describe, expect, it } from 'vitest';
import { ServerCluster } from '../../support/server-cluster.js';
import { STEADY_LEADER } from '../../support/stalls.js';
import { waitFor } from '../../support/wait-for.js';
import { WriteLoad } from '../../support/write-load.js';

const WRITES_AROUND_THE_STOP = 200;
const HTTP_WRITERS = 16;

describe('a leader that is told to stop', () => {
  it('hands over first: no write fails, and nobody waits for an election timeout', async () => {
    await using cluster = await ServerCluster.start({ settings: STEADY_LEADER });
    const load = await WriteLoad.start(cluster.endpoints);
    await waitFor('writes before', () => (load.count >= WRITES_AROUND_THE_STOP ? true : null));

    const before = await cluster.leader();
    const { term } = await cluster.status(before);
    cluster.forgetOutput();
    expect(await cluster.stop(before)).toBe(0);
    const stoppedAt = load.count;
    await waitFor('writes after', () => (load.count >= stoppedAt + WRITES_AROUND_THE_STOP ? true : null));
    await load.stop();

    expect(load.failures).toEqual([]);
    const after = await cluster.leader();
    // One election, won by the node that was asked to take over, and by nobody else's time running out: that would have
    // begun with a pre-vote.
    expect((await cluster.status(after)).term).toBe(term + 1);
    expect(linesOf(cluster.output(before))).toContainEqual(
      expect.objectContaining({ msg: 'leadership transferred before shutdown', to: after }),
    );
    const roles = cluster.ids.flatMap((id) => rolesIn(cluster.output(id)).map((role) => `${id} ${role}`));
    expect(roles.filter((line) => line.includes('andidate'))).toEqual([`${after} candidate`]);
  });

  it('answers the requests over HTTP that are under way, which nobody repeats', async () => {
    await using cluster = await ServerCluster.start({ settings: STEADY_LEADER });
    const leader = await cluster.leader();
    const statuses: number[] = [];
    const writers = Array.from({ length: HTTP_WRITERS }, async (_, writer) => {
      for (let count = 0; ; count += 1) {
        const body = JSON.stringify({ value: `${count}` });
        const answer = await fetch(`${cluster.url(leader)}/v1/kv/writer-${writer}`, { method: 'PUT', body }).catch(
          () => null,
        );
        // The node listens no more.
        if (answer === null) return;
        statuses.push(answer.status);
        await answer.text();
      }
    });
    await waitFor('writes before', () => (statuses.length >= WRITES_AROUND_THE_STOP ? true : null));
    expect(await cluster.stop(leader)).toBe(0);
    await Promise.all(writers);
    expect(statuses.filter((status) => status !== 200)).toEqual([]);
  });

  it('ends at once when all nodes are stopped together', async () => {
    await using cluster = await ServerCluster.start({ settings: STEADY_LEADER });
    expect(await Promise.all(cluster.ids.map((id) => cluster.stop(id)))).toEqual([0, 0, 0]);
    // Nobody waits for a successor that cannot come.
    for (const id of cluster.ids) expect(cluster.output(id)).not.toContain('no voter took over within');
  });
});

function linesOf(output: string): readonly Record<string, unknown>[] {
  return output
    .split('\n')
    .filter((line) => line.startsWith('{') && line.endsWith('}'))
    .map((line) => JSON.parse(line) as Record<string, unknown>);
}

const rolesIn = (output: string): readonly string[] =>
  linesOf(output)
    .filter(({ msg }) => msg === 'role changed')
    .map(({ role }) => String(role));
