// @module-tag chromium
import { expect, it, vi } from 'vitest';
import { STALLED_LABEL } from '@latchkey/contracts';
import { connect, type CronContext } from '@latchkey/sdk';
import { runCli } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { Dashboard, MARKUP, useChromium } from './dashboard.js';

useChromium();

const YEAR = new Date().getUTCFullYear();
const [EARLIER, LATEST] = [`${YEAR - 1}-01-01T00:00:00Z`, `${YEAR}-01-01T00:00:00Z`];
const logger = { warn() {}, error() {} };
const startNode = () => ServerCluster.start({ size: 1, storage: 'memory' });
const optionsOf = ({ endpoints }: ServerCluster) => ({ endpoints, sessionTtlMs: 120_000, clientName: 'billing' });
const json = async ({ endpoints }: ServerCluster, line: string) =>
  JSON.parse((await runCli(endpoints, [...line.split(' '), '--json'])).stdout);

async function confirm(ui: Dashboard, verb: string, comment = ''): Promise<void> {
  await ui.button(`${verb}…`).click();
  await ui.field('Comment').fill(comment);
  await ui.button(verb).click();
}

it("shows the CLI's problems, and pauses, reruns, resumes and removes a job", async () => {
  await using cluster = await startNode();
  await using replica = await connect(optionsOf(cluster));
  const name = `bill/a&b?${'eu-west-'.repeat(12)}`;
  const handle = replica.job(name);
  const work = vi
    .fn<(context: CronContext) => Promise<void>>()
    .mockRejectedValue(new Error(`${MARKUP} ${'x'.repeat(300)}`));
  await replica.kv.put(`cron/${name}`, EARLIER);
  const job = await replica.cron(name, '@yearly', work, { catchUp: true, logger });
  await expect.poll(() => handle.status()).toMatchObject({ state: 'failed' });
  const ui = await Dashboard.open(`${cluster.url('n1')}/ui/#/jobs`);
  await ui.shows((await json(cluster, 'jobs')).problems[0]);
  await ui.expectFitsNarrowWindow();
  await ui.link(name).click();
  await confirm(ui, 'Pause', MARKUP);
  await expect.poll(() => handle.status()).toMatchObject({ paused: { author: 'dashboard', comment: MARKUP } });
  await confirm(ui, 'Run');
  await ui.shows('The run did not succeed');
  await ui.expectRows('History', [
    /^failed .*requested by dashboard Error: <img/,
    /^paused .*: <img/,
    /^failed /,
    /^unrecorded /,
  ]);
  expect(await ui.page.locator('img[src=x]').count()).toBe(0);
  await ui.expectAccessible();

  work.mockResolvedValue();
  await ui.button(`Run for ${EARLIER}`).click();
  expect(await ui.field('Fire time').inputValue()).toBe(EARLIER);
  await ui.field('Fire time').fill('2020-02-30T00:00Z');
  await ui.shows('does not exist');
  expect(await ui.button('Run').isDisabled()).toBe(true);
  await ui.field('Fire time').fill('2999-01-01T00:00Z');
  await ui.button('Run').click();
  await ui.shows('is in the future');
  await ui.field('Fire time').fill(EARLIER);
  await ui.button('Run').click();
  await ui.shows('The run succeeded');
  await confirm(ui, 'Run');
  await expect.poll(() => handle.status()).toMatchObject({ problems: [] });
  expect(work.mock.calls.map(([{ fireTime }]) => fireTime)).toEqual(
    [LATEST, LATEST, EARLIER, LATEST].map((time) => new Date(time)),
  );
  await confirm(ui, 'Resume');
  await expect.poll(() => handle.status()).toMatchObject({ state: 'ok' });

  await confirm(ui, 'Remove');
  await ui.shows('still scheduled by 1 replica');
  await job.stop();
  await ui.button('Remove').click();
  await ui.expectRows('History', [/^removed .*by dashboard/]);
  expect(await handle.status()).toBeNull();

  await replica.kv.put('cron/old', EARLIER);
  await ui.page.goto(`${cluster.url('n1')}/ui/#/jobs?name=old&kind=cron`);
  await confirm(ui, 'Pause');
  await ui.shows('The pause is stored, but not obeyed');
  await ui.page.close();
});

it('keeps a request alive while it waits, also through an outage, and withdraws it when the view or the page closes', async () => {
  await using cluster = await startNode();
  await using replica = await connect(optionsOf(cluster));
  let end = (): void => undefined;
  const work = vi.fn<() => Promise<void>>().mockReturnValueOnce(new Promise((resolve) => (end = resolve)));
  await replica.kv.put('cron/busy', EARLIER);
  await replica.cron('busy', '@yearly', work, { catchUp: true, logger });
  await expect.poll(() => work).toHaveBeenCalled();
  const leases = async () => (await (await fetch(`${cluster.url('n1')}/v1/leases`)).text()).match(/"id"/g)?.length;
  const ui = await Dashboard.open(`${cluster.url('n1')}/ui/#/jobs`, /ERR_FAILED/);
  const { page } = ui;
  const ask = async (): Promise<void> => {
    await page.goto(`${cluster.url('n1')}/ui/#/jobs?name=busy&kind=cron`);
    await confirm(ui, 'Run');
    await ui.shows(`Waiting for the run of busy for ${LATEST}`);
    expect(await leases()).toBe(2);
  };
  for (const leave of [() => page.keyboard.press('Escape'), () => page.reload()]) {
    await ask();
    await leave();
    await expect.poll(leases).toBe(1);
    expect(await replica.job('busy').status()).toMatchObject({ requested: null });
  }
  await ask();
  await page.route(/\/v1\/kv/, (route) => route.abort());
  expect((await page.waitForResponse(/keepalive$/)).status()).toBe(200);
  await page.unrouteAll();
  end();
  await ui.shows('The run succeeded');
  await expect.poll(leases).toBe(1);
  expect(work).toHaveBeenCalledTimes(2);
  await page.close();
});

it('moves a partition and runs a job as the signed-in identity, and offers a reader neither', async () => {
  await using cluster = await startNode();
  const tokens: Record<string, string> = {};
  const roles = { team: ['job bill', 'partitions feeds'], viewer: ['read key *', 'read lock *'] };
  for (const [role, grants] of Object.entries(roles)) {
    for (const line of [`create ${role}`, ...grants.map((grant) => `grant ${role} ${grant}`)])
      await json(cluster, `role ${line}`);
    tokens[role] = (await json(cluster, `token create ${role} --role ${role}`)).token;
  }
  await json(cluster, 'auth enable');
  const { team = '', viewer = '' } = tokens;
  await using a = await connect({ ...optionsOf(cluster), token: team, labels: { [STALLED_LABEL]: EARLIER } });
  await using b = await connect({ ...optionsOf(cluster), token: team });
  const group = { names: ['acme'], settleMs: 0, logger };
  const first = await a.partitions('feeds', group).join(() => undefined);
  await expect.poll(() => first.owned).toEqual(['acme']);
  await b.cron('bill', '0 0 29 2 *', () => undefined);
  const url = `${cluster.url('n1')}/ui/#/jobs?name=feeds`;
  const ui = await Dashboard.open(url, /401/);
  await ui.signIn(team);
  await ui.shows(`has been blocked since ${EARLIER}`);
  await ui.button('Move acme').click();
  await ui.field('Comment').fill('a slow host');
  await ui.button('Move').click();
  await ui.shows('the group has no other member');
  const second = await b.partitions('feeds', group).join(() => undefined);
  await ui.button('Move').click();
  await ui.shows('by team: a slow host');
  await expect.poll(() => [first.owned, second.owned]).toEqual([[], ['acme']]);
  await ui.dialog('Move acme?').waitFor({ state: 'detached' });
  await ui.expectRows('Members', [/ \| 0 \| /, / \| 1 \| /]);
  await ui.link('bill').click();
  await confirm(ui, 'Run');
  await ui.shows('The run succeeded');
  await ui.page.close();

  const reader = await Dashboard.open(url, /401/);
  await reader.signIn(viewer);
  await reader.shows('by team: a slow host');
  expect(await reader.button(/^Move/).count()).toBe(0);
  await reader.link('bill').click();
  await reader.expectRows('History', [/^succeeded .*requested by team$/]);
  expect(await reader.button(/^(Run|Pause|Remove)/).count()).toBe(0);
  await reader.page.close();
});
