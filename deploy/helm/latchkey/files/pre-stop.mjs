// The preStop hook of a node. It runs `latchkey wait-safe-to-stop`, and adds what only Kubernetes knows: whether the cluster is being removed.
import { execFile } from 'node:child_process';
import dns from 'node:dns';
import { once } from 'node:events';
import { appendFileSync, readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';

const POLL_MS = 2_000;
const REQUEST_TIMEOUT_MS = 3_000;
/** CoreDNS keeps an answer for 30 s by default. */
const MAX_DNS_WAIT_MS = 35_000;
/** Without a verdict, an outage must last this long to be told from an election. */
const OUTAGE_MS = 30_000;
const EXIT_UNAVAILABLE = 3;

const { statefulSet, namespace, endpoints, accountDirectory, logFile } = JSON.parse(process.argv[1]);
const { LATCHKEY_NODE_ID: id, LATCHKEY_CA, KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
const ordinal = Number(id.split('-').at(-1));
const othersOf = (pods) => pods.filter((_, index) => index !== ordinal);
/** Of the cluster: `stays`, `ends`, or `unknown` without permission to ask the API, which an uninstall also takes away. */
let fate = 'stays';
let outageSinceMs = Infinity;
let wasSpare = false;
let logged;

/** Into the node's log, because Kubernetes does not show the output of a hook. */
function log(msg, reason) {
  if (reason === logged) return;
  logged = reason;
  const line = `${JSON.stringify({ level: 30, time: new Date().toISOString(), node: id, part: 'pre-stop', msg, reason })}\n`;
  try {
    appendFileSync(logFile, line);
  } catch {
    process.stderr.write(line);
  }
}

async function get(url, options) {
  const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
  const request = (url.startsWith('https:') ? https : http).get(url, { ...options, signal, agent: false });
  const [response] = await once(
    request.on('error', () => {}),
    'response',
  );
  return { status: response.statusCode, body: await text(response) };
}

async function readObject(path) {
  const { status, body } = await get(`https://${host.includes(':') ? `[${host}]` : host}:${port}${path}`, {
    ca: readFileSync(`${accountDirectory}/ca.crt`),
    headers: { authorization: `Bearer ${readFileSync(`${accountDirectory}/token`, 'utf8')}` },
  });
  if (status === 401 || status === 403) fate = 'unknown';
  if (status !== 200 && status !== 404) throw new Error(`HTTP status ${status}`);
  const object = status === 200 ? JSON.parse(body) : null;
  return object?.metadata.deletionTimestamp === undefined ? object : null;
}

const isNameGone = (endpoint) =>
  new Promise((resolve) => dns.lookup(new URL(endpoint).hostname, (error) => resolve(error?.code === 'ENOTFOUND')));

/** An API that does not respond says nothing about the cluster, so the last result stands. */
async function updateFate() {
  try {
    const set = await readObject(`/apis/apps/v1/namespaces/${namespace}/statefulsets/${statefulSet}`);
    // The deletion of a namespace waits for its pods before it touches the StatefulSet.
    const isGone = set === null || (await readObject(`/api/v1/namespaces/${namespace}`)) === null;
    fate = isGone || set.spec.replicas === 0 ? 'ends' : 'stays';
  } catch (error) {
    if (error.code === 'ENOENT' || host === undefined) fate = 'unknown';
    // An uninstall removes the names of all pods.
    if ((await Promise.all(othersOf(endpoints).map(isNameGone))).every(Boolean)) fate = 'ends';
  }
}

/** Runs the command to its end, and starts it again whenever the cluster's fate changes. */
async function askNode() {
  for (await updateFate(); ;) {
    const assumed = fate;
    const args = ['wait-safe-to-stop', '--endpoints', endpoints[ordinal], ...(fate === 'stays' ? [] : ['--shutdown'])];
    let command;
    const ended = new Promise((resolve) => {
      command = execFile('node', ['dist/cli/apps/cli/src/main.js', ...args], (error, stdout, stderr) =>
        resolve({ error, stdout, stderr }),
      );
    });
    while (fate === assumed) {
      const result = await Promise.race([ended, delay(POLL_MS)]);
      if (result !== undefined) return result;
      await updateFate();
    }
    command.kill();
  }
}

/** `ready`, `unready`, `down`, or `silent`: a node that is full or slow may still vote. */
async function stateOf(endpoint) {
  try {
    const { status } = await get(`${endpoint}/readyz`, { ca: LATCHKEY_CA && readFileSync(LATCHKEY_CA) });
    return status === 200 ? 'ready' : 'unready';
  } catch (error) {
    const isDown = error.code === 'ECONNREFUSED' || (error.code === 'ENOTFOUND' && endpoint !== endpoints[ordinal]);
    return isDown ? 'down' : 'silent';
  }
}

/** Peers find a replaced pod at once, but clients depend on DNS, and lose time at each old address. Returns whether it had to wait. */
async function waitForDns() {
  const deadlineMs = Date.now() + MAX_DNS_WAIT_MS;
  for (let hasWaited = false; ; hasWaited = true) {
    if (fate === 'ends' || Date.now() > deadlineMs) return hasWaited;
    const states = await Promise.all(endpoints.map(stateOf));
    const others = othersOf(states);
    if (states[ordinal] !== 'ready' || (others.includes('ready') && !others.includes('silent'))) return hasWaited;
    log('waiting to stop', 'cluster DNS does not lead to the other pods yet');
    await delay(POLL_MS);
    await updateFate();
  }
}

/** For a node that hangs. Returns why the pod may stop, or null. Pods cannot take turns by readiness. */
async function judgeByReadiness({ code, signal }) {
  if (fate === 'ends') return 'the cluster is being removed';
  if (endpoints.length < 3) return 'a cluster of fewer than three pods has no majority without it';
  const states = await Promise.all(endpoints.map(stateOf));
  if (states[ordinal] === 'down') return 'the node does not run';
  const isMajority = (pods, wanted) => pods.filter((state) => state === wanted).length > endpoints.length / 2;
  const isOutage = !states.includes('ready') && !isMajority(states, 'silent');
  outageSinceMs = isOutage ? Math.min(outageSinceMs, Date.now()) : Infinity;
  if (Date.now() - outageSinceMs > OUTAGE_MS) return 'no pod is ready, so the cluster has already lost its majority';
  // The node serves, and was only too busy, or the command was killed.
  const mayAnswerLater = states[ordinal] === 'ready' && (code === EXIT_UNAVAILABLE || Boolean(signal));
  const isSpare = !mayAnswerLater && isMajority(othersOf(states), 'ready');
  // Twice in a row, because a pod that has just been allowed to stop is still ready.
  if (isSpare && wasSpare) return 'the other pods are a ready majority';
  wasSpare = isSpare;
  return null;
}

async function mayStop() {
  let result = await askNode();
  if (result.error === null && /have a majority|not a voter/.test(result.stdout) && (await waitForDns()))
    result = await askNode();
  const { error, stderr } = result;
  if (error === null) return true;
  const reason = await judgeByReadiness(error);
  if (reason !== null) log('stopping without a verdict', reason);
  else log('waiting to stop', `wait-safe-to-stop failed: ${stderr.trim().split('\n').at(-1) || error.message}`);
  return reason !== null;
}

// Kubernetes also stops the pod if the hook fails, so no error may end it.
while (!(await mayStop().catch((error) => log('waiting to stop', `the hook failed: ${error.message}`))))
  await delay(POLL_MS);
process.exit(0);
