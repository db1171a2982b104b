// Ready while every pod of a StatefulSet is current and ready, so that a wait for this pod's Deployment is a wait for the nodes.
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';

const { STATEFUL_SET, NAMESPACE, TOKEN_FILE, PORT, KUBERNETES_SERVICE_HOST: host } = process.env;
const server = `https://${host.includes(':') ? `[${host}]` : host}:${process.env.KUBERNETES_SERVICE_PORT}`;
const DONE = 'all pods are current and ready';

async function progress() {
  const response = await fetch(`${server}/apis/apps/v1/namespaces/${NAMESPACE}/statefulsets/${STATEFUL_SET}`, {
    // The kubelet rotates the token.
    headers: { authorization: `Bearer ${await readFile(String(TOKEN_FILE), 'utf8')}` },
    signal: AbortSignal.timeout(4_000),
  });
  const { message, metadata, spec, status } = await response.json();
  if (!response.ok) throw new Error(message);
  if (status.observedGeneration !== metadata.generation) return 'waiting for the StatefulSet';
  const { replicas = 0, updatedReplicas = 0, readyReplicas = 0 } = status;
  if ([replicas, updatedReplicas, readyReplicas].every((count) => count === spec.replicas)) return DONE;
  const hint = spec.updateStrategy.type === 'OnDelete' ? '; once all are ready, run helm upgrade again' : '';
  return `${replicas} pods of ${spec.replicas}: ${updatedReplicas} current, ${readyReplicas} ready${hint}`;
}

let last;
async function respond(response) {
  const state = await progress().catch((error) => error.cause?.message ?? error.message);
  if (state !== last) process.stdout.write(`${state}\n`);
  last = state;
  response.writeHead(state === DONE ? 200 : 503).end();
}

// Process 1 has no default action for a signal.
process.once('SIGTERM', () => process.exit(0));
createServer((_request, response) => void respond(response)).listen(Number(PORT));
