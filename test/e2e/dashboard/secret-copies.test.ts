// @module-tag chromium
import { afterAll, beforeAll, expect, it } from 'vitest';
import { connect, type Latchkey } from '@latchkey/sdk';
import { ServerCluster } from '../../support/server-cluster.js';
import { Dashboard, useChromium } from './dashboard.js';

const SECRET = { secret: true };

let cluster: ServerCluster;
let latchkey: Latchkey;
useChromium();
beforeAll(async () => {
  const settings = { LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 'test key').toString('base64')}` };
  cluster = await ServerCluster.start({ size: 1, storage: 'memory', settings });
  latchkey = await connect({ endpoints: cluster.endpoints, sessionTtlMs: 120_000, clientName: 'orders' });
});
afterAll(async () => {
  await latchkey.close();
  await cluster[Symbol.asyncDispose]();
});

const open = (query: string): Promise<Dashboard> => Dashboard.open(`${cluster.url('n1')}/ui/#/config?name=${query}`);

it('neither shows nor copies a plain value that is a secret in one of two compared namespaces', async () => {
  const [prod, staging] = [latchkey.config('prod'), latchkey.config('staging')];
  await prod.set('db', { host: 'a', password: 'hunter1' });
  await prod.set('db/password', 'hunter2', SECRET);
  await prod.set('token', 'hunter3');
  await staging.set('DB_PASSWORD', 'hunter4');
  await staging.set('db', { host: 'b', password: 'hunter5' });
  await staging.set('max', 5);
  await staging.set('token', 'hunter6', SECRET);
  const ui = await open('prod&tab=compare&with=staging');
  await ui.expectRows('Comparison', [
    /^DB_PASSWORD \| \*{8} \| missing here$/,
    /^db \| { "host": "a", "password": "\*{8}" } \| { "host": "b", "password": "\*{8}" } \| differs$/,
    /^db\/password \| \*{8} \| only here$/,
    /^max \| 5 \| missing here \| Copy to draft$/,
    /^token \| \*{8} \| \*{8} \| secret, not compared$/,
  ]);
  await ui.button('Copy all to draft').click();
  await ui.button('Review').click();
  await ui.shows('1 new. All are written');
  expect(await ui.page.content()).not.toContain('hunter');
});

it('masks what is or becomes a secret in the review and in its conflicts', async () => {
  const config = latchkey.config('shop');
  await config.set('db', { host: 'a', password: 'hunter1' });
  await config.set('db/password', 'hunter2', SECRET);
  await config.set('mail', { host: 'a', key: 'hunter3' });
  const ui = await open('shop');
  await ui.field('Value of db').fill('{ "host": "b", "password": "hunter1" }');
  await ui.button('Delete mail').click();
  await ui.button('Add').click();
  await ui.field('Key').fill('mail/key');
  await ui.field('Value').fill('hunter3');
  await ui.field('Secret').check();
  await ui.button('Add to draft').click();
  await config.set('db', { host: 'c' });
  await ui.button('Review').click();
  await ui.group('Their change of db').waitFor();
  const review = ui.dialog('Review the draft of shop');
  expect(await review.innerHTML()).not.toContain('hunter');
  expect(await ui.group('Change of db').innerText()).toMatch(/\+ +"host": "b",\s+"password": "\*{8}"/);
  await ui.shows('Values that are named like a secret are hidden');

  await ui.page.keyboard.press('Escape');
  await ui.field('Value of db').fill('{ "password" "hunter1" }');
  await ui.button('Review').click();
  await review.getByText('Not valid JSON').waitFor();
  expect(await review.innerHTML()).not.toContain('hunter');
});

it('calls an outdated draft a conflict, although it would now replace a secret', async () => {
  const config = latchkey.config('late');
  const { revision } = await config.set('db', { host: 'a', password: 'hunter1' });
  await config.set('db/password', 'hunter2', SECRET);
  await config.set('db', { host: 'c' });
  const draft = [{ key: 'db', ifRevision: revision, value: { host: 'b', password: 'hunter1' } }];
  await expect(config.plan(draft)).rejects.toMatchObject({ code: 'REVISION_MISMATCH' });
});

it("masks a secret's copy in the value that instances get from their layers", async () => {
  await latchkey.config('base').set('db', { host: 'a' });
  await latchkey.config('base').set('DB_PASSWORD', 'hunter1', SECRET);
  await latchkey.config('eu').set('db', { host: 'b', password: 'hunter2' });
  await latchkey.layers(['base', 'eu']).live('db');
  const ui = await open('base');
  await ui.shows('orders: 1 instance has {"host":"b","password":"********"} from eu');
});
