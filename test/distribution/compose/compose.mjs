// The compose stack, really run: a lock and a key from outside, the leader's container killed, everything taken down and brought up
// again with its data, the dashboard, and the example profile. Then the example for one Postgres.
// Needs a Docker engine; says that it skipped when there is none.
// Run by `npm run test:compose`.
//
//   node test/distribution/compose/compose.mjs [--keep]        --keep: leave the stack running
import { execFileSync, spawnSync } from 'node:child_process';
import { strict as assert } from 'node:assert';
import { randomBytes } from 'node:crypto';
import { copyFileSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseEnv } from 'node:util';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const SDK = new URL('../../../dist/sdk/apps/sdk/src/index.js', import.meta.url);
const PROJECT = 'latchkey-compose-test';
/** Beside those of a running `npm start` or `docker compose up`. */
const PORTS = { n1: 17_391, n2: 17_392, n3: 17_393 };
const ORDERS_PORTS = [17_394, 17_395];
const PAIR_PORTS = { 'latchkey-a': 17_396, 'latchkey-b': 17_397 };
const READY_LIMIT_MS = 180_000;
const POLL_MS = 250;
/** While the containers start, the engine's proxy takes connections that nobody answers. */
const ANSWER_LIMIT_MS = 3_000;
const SESSION_TTL_MS = 10_000;
const KEY = 'compose/greeting';
const LOCK = 'compose/job';

const environment = {
  // Where packages come from may be reachable from the host only.
  BUILD_NETWORK: 'host',
  ...process.env,
  LATCHKEY_N1_PORT: String(PORTS.n1),
  LATCHKEY_N2_PORT: String(PORTS.n2),
  LATCHKEY_N3_PORT: String(PORTS.n3),
  LATCHKEY_ENCRYPTION_KEYS: `test:${randomBytes(32).toString('base64')}`,
  ORDERS1_PORT: String(ORDERS_PORTS[0]),
  ORDERS2_PORT: String(ORDERS_PORTS[1]),
};
const endpoints = Object.values(PORTS).map((port) => `http://127.0.0.1:${port}`);

function say(text) {
  process.stdout.write(`compose: ${text}\n`);
}

function succeeds(command, args) {
  return spawnSync(command, args, { stdio: 'ignore' }).status === 0;
}

/** Version 2 is a command of docker, version 1 a program of its own. Null: neither. */
function composeCommand() {
  if (succeeds('docker', ['compose', 'version'])) return ['docker', 'compose'];
  if (succeeds('docker-compose', ['version'])) return ['docker-compose'];
  return null;
}

function whySkipped(compose) {
  if (!succeeds('docker', ['info'])) return 'no docker engine';
  if (compose === null) return 'no docker compose';
  return null;
}

function run(words, options = {}) {
  const [command, ...args] = words;
  return execFileSync(command, args, {
    cwd: ROOT,
    env: environment,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    ...options,
  });
}

async function until(what, condition) {
  const deadline = performance.now() + READY_LIMIT_MS;
  while (!(await condition().catch(() => false))) {
    assert(performance.now() < deadline, `${what}: not within ${READY_LIMIT_MS / 1_000} s`);
    await delay(POLL_MS);
  }
}

async function ask(path, endpoint) {
  const answer = await fetch(`${endpoint}${path}`, { signal: AbortSignal.timeout(ANSWER_LIMIT_MS) });
  return { ok: answer.ok, body: await answer.json() };
}

async function allReady() {
  const answers = await Promise.all(endpoints.map((endpoint) => ask('/readyz', endpoint)));
  return answers.every((answer) => answer.ok);
}

async function leaderId() {
  return (await ask('/v1/status', endpoints[0])).body.leaderId;
}

function checkHardening(container) {
  const [{ Config, HostConfig, State }] = JSON.parse(run(['docker', 'inspect', container]));
  assert.equal(Config.User, 'node');
  assert.equal(HostConfig.ReadonlyRootfs, true);
  assert.deepEqual(HostConfig.CapDrop, ['ALL']);
  assert(HostConfig.SecurityOpt.some((option) => option.startsWith('no-new-privileges')));
  assert(State.Health, 'the image has no health check');
  const written = spawnSync('docker', ['exec', container, 'sh', '-c', 'echo x > /app/x'], { stdio: 'ignore' });
  assert.notEqual(written.status, 0, 'a node can write into its own program');
}

async function connectFromOutside() {
  const { connect } = await import(SDK);
  return connect({ endpoints, sessionTtlMs: SESSION_TTL_MS });
}

/** A lock that is held while the leader's container is killed. Answers the newest fencing token. */
async function surviveKilledLeader(composeRun) {
  const latchkey = await connectFromOutside();
  try {
    const lock = await latchkey.lock(LOCK).acquire({ owner: { test: 'compose' } });
    await latchkey.kv.put(KEY, 'before');
    await latchkey.config('compose').set('password', 'hidden', { secret: true });
    say(`lock ${LOCK} taken from outside, fencing token ${lock.fencingToken}`);
    const leader = await leaderId();
    run(['docker', 'kill', '--signal', 'KILL', composeRun('ps', '-q', leader).trim()]);
    const killedAt = performance.now();
    await latchkey.kv.put(KEY, 'after');
    say(
      `killed ${leader}'s container; the next write was acknowledged ${Math.round(performance.now() - killedAt)} ms later`,
    );
    lock.assertHeld();
    await lock.release();
    const next = await latchkey.lock(LOCK).acquire({ waitMs: SESSION_TTL_MS });
    assert(next.fencingToken > lock.fencingToken, 'the fencing token did not grow');
    await next.release();
    return next.fencingToken;
  } finally {
    await latchkey.close();
  }
}

async function checkDataIsKept(token) {
  const latchkey = await connectFromOutside();
  try {
    assert.equal((await latchkey.kv.get(KEY))?.text(), 'after');
    assert.equal((await latchkey.config('compose').get('password', { reveal: true }))?.value, 'hidden');
    const lock = await latchkey.lock(LOCK).acquire({ waitMs: SESSION_TTL_MS });
    assert(lock.fencingToken > token, 'a fencing token was given out twice');
    await lock.release();
  } finally {
    await latchkey.close();
  }
}

async function checkDashboard(endpoint) {
  const page = await fetch(`${endpoint}/ui`);
  assert.equal(page.status, 200);
  const script = /<script[^>]* src="([^"]+)"/.exec(await page.text())?.[1];
  assert(script, 'the dashboard page has no script');
  assert.match((await fetch(new URL(script, page.url))).headers.get('content-type'), /javascript/);
}

/** Both replicas are asked to pay one order at once: the lock lets only one do it, and the leader ships it. */
async function checkExample(replicas) {
  for (const url of replicas) await until(`${url} healthy`, async () => (await ask('/health', url)).ok);
  const post = (url, body = {}) =>
    fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) });
  const { id } = await (await post(`${replicas[0]}/orders`, { total: 10 })).json();
  const payments = await Promise.all(replicas.map((url) => post(`${url}/orders/${id}/pay`)));
  assert.deepEqual(new Set(payments.map(({ status }) => status)), new Set([201, 409]));
  await until('the order shipped', async () => (await ask(`/orders/${id}`, replicas[1])).body.state === 'shipped');
}

/** Ends the active process in three ways, under one lock. The first service is active at the start, and the two then alternate. */
async function surviveTakeovers(composeRun, token) {
  const urlOf = (service) => `http://127.0.0.1:${PAIR_PORTS[service]}`;
  const ready = (service) => until(`${service} ready`, async () => (await ask('/readyz', urlOf(service))).ok);
  const services = Object.keys(PAIR_PORTS);
  const containers = [];
  for (const service of services) {
    composeRun('up', '-d', 'db', service);
    await ready(service);
    containers.push(composeRun('ps', '-q', service).trim());
    checkHardening(containers.at(-1));
    await checkDashboard(urlOf(service));
    assert.equal((await fetch(`${urlOf(service)}/v1/locks`)).status, 401);
  }
  const { connect } = await import(SDK);
  const latchkey = await connect({ endpoints: services.map(urlOf), token });
  try {
    const lock = await latchkey.lock(LOCK).acquire();
    for (const [index, fault] of ['stop', 'kill', 'pause'].entries()) {
      run(['docker', fault, containers[index % 2]]);
      await latchkey.config('compose').set('password', fault, { secret: true });
      run(['docker', fault === 'pause' ? 'unpause' : 'start', containers[index % 2]]);
      await ready(services[index % 2]);
      assert.equal((await latchkey.lock(LOCK).inspect()).holders[0]?.fencingToken, lock.fencingToken);
      lock.assertHeld();
      say(`one Postgres: the lock outlived a ${fault} of the active container`);
    }
  } finally {
    await latchkey.close();
  }
}

async function checkOnePostgres(compose, image) {
  const folder = mkdtempSync(join(tmpdir(), 'latchkey-compose-'));
  const secrets = run(['docker', 'run', '--rm', '--read-only', image, 'latchkey', 'init', '--env']);
  writeFileSync(join(folder, '.env'), secrets);
  copyFileSync(join(ROOT, 'deploy/one-postgres/compose.yaml'), join(folder, 'compose.yaml'));
  // The caller's variables would override the file, and might name a real database.
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('LATCHKEY_'));
  const [PORT_A, PORT_B] = Object.values(PAIR_PORTS);
  const env = { ...Object.fromEntries(inherited), IMAGE: image, PORT_A, PORT_B };
  const composeRun = (...args) => run([...compose, '--project-name', `${PROJECT}-pair`, ...args], { cwd: folder, env });
  try {
    await surviveTakeovers(composeRun, parseEnv(secrets).LATCHKEY_BOOTSTRAP_TOKEN);
  } catch (error) {
    say(composeRun('logs', '--tail', '40'));
    throw error;
  } finally {
    composeRun('down', '-v');
    rmSync(folder, { recursive: true });
  }
}

async function main() {
  const compose = composeCommand();
  const reason = whySkipped(compose);
  if (reason !== null) return say(`skipped: ${reason}`);
  assert(existsSync(SDK), 'the SDK is not built; run "npm run build"');
  const composeRun = (...args) => run([...compose, '--project-name', PROJECT, ...args]);
  try {
    say(`building and starting (${compose.join(' ')})`);
    composeRun('up', '-d', '--build');
    await until('all nodes ready', allReady);
    for (const node of Object.keys(PORTS)) checkHardening(composeRun('ps', '-q', node).trim());
    say('three nodes ready, as an ordinary user on a read-only file system without capabilities');
    const seen = JSON.parse(composeRun('exec', '-T', 'n1', 'latchkey', 'status', '--json'));
    assert(
      seen.endpoints.every(({ status }) => status !== null),
      'the command line in a container does not see all nodes',
    );
    for (const endpoint of endpoints) await checkDashboard(endpoint);
    say('every node serves the dashboard');
    const token = await surviveKilledLeader(composeRun);
    composeRun('up', '-d');
    await until('the killed node back', allReady);
    say('the killed node is back');
    composeRun('down');
    composeRun('up', '-d');
    await until('all nodes ready again', allReady);
    await checkDataIsKept(token);
    say('after down and up the data is there, and fencing tokens go on growing');
    composeRun('--profile', 'example', 'up', '-d', '--build');
    await checkExample(ORDERS_PORTS.map((port) => `http://127.0.0.1:${port}`));
    say('two replicas of the example paid and shipped an order once');
    const [{ Config }] = JSON.parse(run(['docker', 'inspect', composeRun('ps', '-q', 'n1').trim()]));
    await checkOnePostgres(compose, Config.Image);
    say('passed');
  } catch (error) {
    spawnSync(
      compose[0],
      [...compose.slice(1), '--project-name', PROJECT, '--profile', 'example', 'logs', '--tail', '40'],
      {
        cwd: ROOT,
        env: environment,
        stdio: 'inherit',
      },
    );
    throw error;
  } finally {
    if (!process.argv.includes('--keep')) composeRun('--profile', 'example', 'down', '-v', '--remove-orphans');
  }
}

// A broken-off fetch alone does not keep Node from ending.
const keepAlive = setInterval(() => undefined, POLL_MS);
try {
  await main();
} finally {
  clearInterval(keepAlive);
}
