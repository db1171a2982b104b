// The preStop hook of a node. It runs `latchkey wait-safe-to-stop`, and adds what only Kubernetes knows: whether the pod will return.
import { execFile } from 'node:child_process';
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
const NODE_DOES_NOT_RESPOND = 3;

const { statefulSet, namespace, endpoints, accountDirectory, logFile } = JSON.parse(process.argv[1]);
const { LATCHKEY_NODE_ID: id, LATCHKEY_CA, KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
const ordinal = Number(id.split('-').at(-1));
/** `returns`, `leaves`, or `unknown` without access to the API, which an uninstall also takes away. */
let fate = 'unknown';
let replicas = endpoints.length;
let isClusterStopping = false;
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

/** Keeps the last result while the API does not respond. */
async function updateFate() {
  try {
    const set = await readObject(`/apis/apps/v1/namespaces/${namespace}/statefulsets/${statefulSet}`);
    // The deletion of a namespace waits for its pods before it touches the StatefulSet.
    replicas = set === null || (await readObject(`/api/v1/namespaces/${namespace}`)) === null ? 0 : set.spec.replicas;
    fate = ordinal < replicas ? 'returns' : 'leaves';
  } catch (error) {
    if (error.code === 'ENOENT') fate = 'unknown';
  }
}

/** Starts the command again whenever the pod's fate changes. Returns why it gave no verdict, or null. */
async function waitUntilSafe() {
  for (await updateFate(); fate !== 'leaves';) {
    const assumed = fate;
    const args = [
      'wait-safe-to-stop',
      '--endpoints',
      endpoints[ordinal],
      ...(fate === 'returns' ? [] : ['--shutdown']),
    ];
    let result;
    const command = execFile('node', ['dist/cli/apps/cli/src/main.js', ...args], (error, stdout, stderr) => {
      isClusterStopping = /are being stopped|lost its majority/.test(stdout);
      result =
        error === null || error.code === NODE_DOES_NOT_RESPOND
          ? null
          : stderr.trim().split('\n').at(-1) || error.message;
    });
    // The node logs its own reasons, unless it hangs.
    command.stderr.on(
      'data',
      (note) => note.includes('trying again') && log('waiting to stop', 'the node does not respond'),
    );
    while (fate === assumed) {
      await Promise.race([once(command, 'close'), delay(POLL_MS)]);
      if (result !== undefined) return result;
      await updateFate();
    }
    command.kill();
  }
  return null;
}

const isReady = (endpoint) =>
  get(`${endpoint}/readyz`, { ca: LATCHKEY_CA && readFileSync(LATCHKEY_CA) }).then(
    ({ status }) => status === 200,
    () => false,
  );

/** Waits until the names of enough other pods lead to ready nodes, and returns whether it had to. A node that serves nothing does not wait. */
async function waitForPods(needed, reason, isOver) {
  for (let hasWaited = false; ; hasWaited = true) {
    if (fate === 'leaves' || replicas < 3 || isOver()) return hasWaited;
    const others = endpoints.slice(0, replicas).filter((_, index) => index !== ordinal);
    const [isServing, ...ready] = await Promise.all([endpoints[ordinal], ...others].map(isReady));
    if (!isServing || ready.filter(Boolean).length >= Math.min(needed, others.length)) return hasWaited;
    log('waiting to stop', reason);
    await delay(POLL_MS);
    await updateFate();
  }
}

let failure = await waitUntilSafe();
if (failure === null && !isClusterStopping) {
  // Peers find a replaced pod at once, but clients depend on DNS. Until it is current, this may be the only node that they can reach.
  const deadlineMs = Date.now() + MAX_DNS_WAIT_MS;
  const reason = 'cluster DNS leads to no other ready pod yet';
  const hasWaited = await waitForPods(1, reason, () => Date.now() > deadlineMs);
  if (hasWaited) failure = await waitUntilSafe();
}
if (failure !== null) {
  // As with an image older than 0.4. Readiness says less than the command does, and pods cannot take turns by it.
  log('wait-safe-to-stop failed; going by the readiness of the other pods', failure);
  const majority = Math.floor(replicas / 2) + 1;
  await waitForPods(majority, 'too few other pods are ready', () => fate !== 'returns');
}
process.exit(0);
