// The manual's recipe for pods, against a real API server. The test does the kubelet's part.
// @module-tag kube-apiserver
// @module-tag etcd
// @module-tag helm
import { generateKeyPairSync } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { connect } from '@latchkey/sdk';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { renderInstall } from '../../distribution/helm/api-server.js';
import { find, type Manifest, NAMESPACE, podOf } from '../../distribution/helm/chart.js';
import { TestAuthority } from '../../support/certificates.js';
import { logIn, writeTrustFile } from '../../support/issuer.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { Program } from '../../support/launcher/program.js';
import { fileOfPage } from '../../support/page-files.js';
import { scratchDirectory } from '../../support/scratch.js';
import { SecuredCluster } from '../../support/secured-cluster.js';
import { waitFor } from '../../support/wait-for.js';

const PAGE = 'docs/operate/kubernetes-sign-in.md';
const ADMIN = 'token-of-the-test';

const folder = scratchDirectory();
const programs: Program[] = [];
let authority: TestAuthority;
let port = 0;

beforeAll(async () => {
  authority = await TestAuthority.create();
  const { certFile, keyFile } = await authority.node();
  const [apiPort, clientPort, peerPort] = await freePorts(3);
  port = apiPort;
  const etcd = `http://127.0.0.1:${clientPort}`;
  const signingKey = authority.write(
    generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ type: 'pkcs1', format: 'pem' }),
  );
  const start = (program: string, flags: object): number =>
    programs.push(
      new Program(
        program,
        Object.entries(flags).map(([name, value]) => `--${name}=${value}`),
      ),
    );
  start('etcd', {
    'data-dir': join(folder, 'etcd'),
    'listen-client-urls': etcd,
    'advertise-client-urls': etcd,
    'listen-peer-urls': `http://127.0.0.1:${peerPort}`,
  });
  start('kube-apiserver', {
    'etcd-servers': etcd,
    'bind-address': '127.0.0.1',
    'advertise-address': '127.0.0.1',
    'endpoint-reconciler-type': 'none',
    'secure-port': port,
    'tls-cert-file': certFile,
    'tls-private-key-file': keyFile,
    'token-auth-file': authority.write(`${ADMIN},admin,admin,system:masters\n`),
    'authorization-mode': 'RBAC',
    'service-cluster-ip-range': '10.0.0.0/24',
    // As in a real cluster, the keys are served under another name than the issuer's.
    'service-account-issuer': `https://localhost:${port}`,
    'service-account-key-file': signingKey,
    'service-account-signing-key-file': signingKey,
  });
  const isReady = async (): Promise<true | null> => (await call('/readyz')).status === 200 || null;
  await waitFor('the API server', isReady, 150_000, () => programs.forEach((program) => program.assertRuns()));
}, 180_000);
afterAll(async () => {
  await Promise.all(programs.map((program) => program.stop('SIGKILL')));
  authority.remove();
});

function call(path: string, body?: object, token = ADMIN): Promise<{ status: number | undefined; text: string }> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const options = {
    host: '127.0.0.1',
    port,
    path,
    method: body ? 'POST' : 'GET',
    headers,
    ca: authority.ca,
    agent: false,
  };
  return new Promise((resolve, reject) => {
    request(options, (response) => resolve(text(response).then((all) => ({ status: response.statusCode, text: all }))))
      .on('error', reject)
      .end(JSON.stringify(body));
  });
}

async function create(path: string, body: object): Promise<Manifest> {
  const response = await call(path, body);
  expect(response).toMatchObject({ status: 201 });
  return JSON.parse(response.text);
}

const apply = (manifest: Manifest): Promise<Manifest> =>
  create(
    `/${manifest.apiVersion === 'v1' ? 'api' : 'apis'}/${manifest.apiVersion}/namespaces/${NAMESPACE}/${manifest.kind.toLowerCase()}s`,
    manifest,
  );

const account = (name: string): Manifest => ({ apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name } });

/** The token that a kubelet would project into the pod's volume. */
async function projectedToken(spec: Manifest, volume: string, pod?: string): Promise<string> {
  const { sources } = spec.volumes.find(({ name }: Manifest) => name === volume).projected;
  const { audience, expirationSeconds } = sources[0].serviceAccountToken;
  const wanted = {
    audiences: audience && [audience],
    expirationSeconds,
    boundObjectRef: pod && { apiVersion: 'v1', kind: 'Pod', name: pod },
  };
  const path = `/api/v1/namespaces/${NAMESPACE}/serviceaccounts/${spec.serviceAccountName ?? 'default'}/token`;
  return (await create(path, { spec: wanted })).status.token;
}

it("signs in the recipe's pod, and no other service account", async () => {
  const values = parse(fileOfPage(PAGE, 'trust-values.yaml'));
  values.auth.trust[0].issuer = JSON.parse((await call('/.well-known/openid-configuration')).text).issuer;
  const chart = await renderInstall(values);
  await create('/api/v1/namespaces', { metadata: { name: NAMESPACE } });
  const [orders, podManifest] = parseAllDocuments(fileOfPage(PAGE, 'orders.yaml')).map((each) => each.toJS());
  for (const manifest of [account('default'), orders, ...chart]) await apply(manifest);
  const { spec } = await apply(podManifest);

  const { env, volumeMounts } = podOf(chart).containers[0];
  const mountOf = (volume: string): string => volumeMounts.find(({ name }: Manifest) => name === volume).mountPath;
  expect(env).toContainEqual({ name: 'LATCHKEY_TRUST_FILE', value: `${mountOf('latchkey-trust')}/trust.yaml` });
  writeFileSync(join(folder, 'ca.crt'), authority.ca);
  writeFileSync(join(folder, 'token'), await projectedToken(podOf(chart), 'latchkey-issuer'));
  const rules = find(chart, 'ConfigMap', 'latchkey-trust').data['trust.yaml'].replaceAll(
    mountOf('latchkey-issuer'),
    folder,
  );
  await using cluster = await SecuredCluster.start({
    size: 1,
    settings: { LATCHKEY_TRUST_FILE: writeTrustFile(rules) },
  });
  await cluster.admin('PUT', '/v1/auth/roles/shop', {
    grants: [{ permission: 'lock', resource: 'lock', name: 'shop.*' }],
  });

  const jwt = await projectedToken(spec, 'latchkey', 'orders');
  await using client = await connect({ endpoints: [cluster.url], idToken: () => jwt });
  expect(await client.lock('shop.orders/42').run(() => 'ran')).toBe('ran');
  expect((await cluster.audit())[0]).toMatchObject({
    action: 'login',
    identity: 'pods:system:serviceaccount:shop:orders',
  });

  const checkOf = async (other: string): Promise<unknown> => (await logIn(cluster.url, other)).body['details'];
  expect(await checkOf(await projectedToken({ ...spec, serviceAccountName: 'default' }, 'latchkey'))).toEqual({
    check: 'claims',
  });
  expect(await checkOf(readFileSync(join(folder, 'token'), 'utf8'))).toEqual({ check: 'audience' });
  expect((await call('/api', undefined, jwt)).status).toBe(401);
});
