import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { gzipSync } from 'node:zlib';
import { parse } from 'yaml';
import type * as Sdk from '@latchkey/sdk';
import type { ClusterState } from '../../../../apps/cli/src/supervisor/cluster-state.js';
import { UpCluster, type UpOptions } from '../../../support/launcher/up-cluster.js';
import { waitFor } from '../../../support/wait-for.js';
import { Fixtures, HELD_BACK_AT } from '../fixture.js';
import { readChartSurface } from '../surface/chart-surface.js';
import { readCliSurface } from '../surface/cli-surface.js';
import { readMetricSurface } from '../surface/metric-surface.js';
import { emitDeclarations, formatDeclarations, readEntryPoints, readSubpaths } from '../surface/sdk-declarations.js';
import { captureData, isReady, START_TIMEOUT_MS, untilTailFits, type Files, type RunningNode } from './capture-data.js';
import { captureDamageMarkers } from './damage-markers.js';
import { withKeyValueCluster } from './key-value-cluster.js';
import { captureLastKnownGood } from './last-known-good.js';
import { captureReplays } from './replays.js';
import { captureSocketApi } from './socket-script.js';
import { captureStandbyStore } from './standby-store.js';
import { captureStateRows } from './state-rows.js';

const CLI = 'dist/cli/apps/cli/src/main.js';
/** Not the defaults, which a development cluster may be using. */
const PORT_FLAGS = ['--client-port', '9361', '--peer-port', '9461'];
const MAX_PLAIN_BYTES = 20_000;
const FILES_OF_UP = ['cluster.json', 'cluster.yaml', 'encryption-keys'];
const ONE_NODE = { nodes: 1 };

type Capture = (nodes: readonly RunningNode[]) => Promise<Files>;

/** Returns the exit code. */
export async function main([path]: readonly string[]): Promise<number> {
  if (path === undefined || !existsSync(join(path, CLI))) {
    console.error('usage: node tools/capture-release.mjs <checkout of a release, after npm ci && npm run build>');
    return 2;
  }
  const release = resolve(path);
  const { version } = JSON.parse(readFileSync(join(release, 'package.json'), 'utf8')) as { version: string };
  const directory = fileURLToPath(new URL(`../fixtures/${version}`, import.meta.url));
  const sdk: typeof Sdk = await import(moduleUrl(release, 'sdk', 'index'));
  // The fixtures of a release never change, so only missing parts are recorded.
  if (!existsSync(directory)) await captureRelease(release, sdk, directory);
  const heldAt = HELD_BACK_AT[version];
  if (heldAt !== undefined && !existsSync(join(directory, 'held-back'))) {
    const variables = { LATCHKEY_MAX_CLUSTER_VERSION: String(heldAt) };
    const capture: Capture = (nodes) => captureData(sdk, join(release, CLI), nodes);
    const files = await untilTailFits(() => withCluster(release, 'postgres', capture, { variables }));
    save(join(directory, 'held-back'), files);
  }
  if (!new Fixtures(version).has('replays.json'))
    save(directory, { 'replays.json': captureReplays(await import(libraryUrl(release, 'state-machine'))) });
  console.log(`captured ${version} in ${directory}`);
  return 0;
}

async function captureRelease(release: string, sdk: typeof Sdk, directory: string): Promise<void> {
  const withData: Capture = (nodes) => captureData(sdk, join(release, CLI), nodes);
  const standby = await withCluster(release, 'postgres', (nodes) => captureStandbyStore(release, sdk, nodes), ONE_NODE);
  const files = {
    ...(await untilTailFits(() => withCluster(release, 'postgres', withData))),
    ...(await withCluster(release, 'memory', (nodes) => captureServedSurface(sdk, nodes))),
    ...(await withCluster(release, 'memory', captureSocketApi, ONE_NODE)),
    ...(await captureStaticSurface(release)),
    'state-rows.json': captureStateRows(await import(libraryUrl(release, 'state-machine'))),
  };
  const { 'cluster.backup': _sameFormat, ...embedded } = await untilTailFits(() =>
    withCluster(release, 'embedded', withData),
  );
  // This plug-in rewrites its whole file at each write, so a large value would make the tail too slow.
  const { 'cluster.backup': _alsoTheSame, ...keyValue } = await untilTailFits(() =>
    withKeyValueCluster(release, (nodes) => captureData(sdk, join(release, CLI), nodes, 'small')),
  );
  const damage = await withCluster(release, 'postgres', (nodes) => captureDamageMarkers(release, nodes), ONE_NODE);
  save(directory, files);
  save(join(directory, 'standby'), standby);
  save(join(directory, 'embedded'), embedded);
  save(join(directory, 'key-value'), keyValue);
  save(join(directory, 'damage'), damage);
}

function save(directory: string, files: Files): void {
  mkdirSync(directory, { recursive: true });
  for (const [name, content] of Object.entries(files)) {
    const bytes =
      typeof content === 'string' || content instanceof Uint8Array ? content : `${formatJson(content, 2)}\n`;
    // The CLI reads a backup by its path.
    if (bytes.length <= MAX_PLAIN_BYTES || name.endsWith('.backup')) writeFileSync(join(directory, name), bytes);
    else writeFileSync(join(directory, `${name}.gz`), gzipSync(bytes, { level: 9 }));
  }
}

async function captureStaticSurface(release: string): Promise<Files> {
  // From source, because the bundle hides its copy of commander.
  const { runProgram } = await import(pathToFileURL(join(release, 'apps/cli/src/program.ts')).href);
  const { Environment } = await import(moduleUrl(release, 'server', 'settings/environment'));
  const { Command } = createRequire(join(release, CLI))('commander');
  const entryPoints = readEntryPoints(release);
  return {
    'cli.json': await readCliSurface(Command, runProgram),
    'settings.json': new Environment(),
    'chart.json': readChartSurface(release),
    'subpaths.json': readSubpaths(release),
    'entry-points.json': entryPoints,
    'declarations.txt': formatDeclarations(emitDeclarations(release, entryPoints)),
  };
}

async function captureServedSurface(sdk: typeof Sdk, nodes: readonly RunningNode[]): Promise<Files> {
  const [url = ''] = nodes.map((node) => node.url);
  const openApi: unknown = JSON.parse(await (await fetch(`${url}/docs/openapi.json`)).text(), (name, value: unknown) =>
    ['description', 'summary'].includes(name) && typeof value === 'string' ? undefined : value,
  );
  const metrics = await Promise.all(nodes.map(async (node) => (await fetch(`${node.url}/metrics`)).text()));
  return {
    'openapi.json': openApi,
    'metrics.json': readMetricSurface(metrics.join('\n')),
    ...(await captureLastKnownGood(sdk, nodes[1]?.url ?? '')),
  };
}

/** Runs `latchkey up`. If `capture` records the data, adds the files that `up` has written. */
async function withCluster(
  release: string,
  storage: string,
  capture: Capture,
  options: Pick<UpOptions, 'nodes' | 'variables'> = {},
): Promise<Files> {
  const data = mkdtempSync(join(tmpdir(), 'latchkey-capture-'));
  // Under root, Postgres runs as another user.
  chmodSync(data, 0o755);
  const up = await UpCluster.launch({
    cliEntry: join(release, CLI),
    data,
    storage,
    ...options,
    flags: PORT_FLAGS,
    stderr: 'inherit',
  });
  const portable = (name: string): string =>
    readFileSync(join(data, name), 'utf8')
      .replaceAll(data, '/data')
      .replaceAll(/latchkey:\w+@/g, 'latchkey:password@');
  try {
    const files = await capture(await waitFor('the cluster', () => readyNodes(data), START_TIMEOUT_MS));
    if ('expected.json' in files) for (const name of FILES_OF_UP) files[name] = portable(name);
    return files;
  } finally {
    await up.stop();
    rmSync(data, { recursive: true, force: true });
  }
}

async function readyNodes(data: string): Promise<RunningNode[] | null> {
  const state = JSON.parse(readFileSync(join(data, 'cluster.json'), 'utf8')) as ClusterState;
  const described = parse(readFileSync(join(data, 'cluster.yaml'), 'utf8')) as { nodes: { databaseUrl?: string }[] };
  const nodes: RunningNode[] = [];
  for (const [position, { id, clientUrl: url, process: child }] of state.nodes.entries()) {
    if (child === null || !(await isReady(url))) return null;
    const databaseUrl = described.nodes[position]?.databaseUrl;
    nodes.push({ id, url, databaseUrl, directory: join(data, id, 'embedded'), pid: child.pid });
  }
  return nodes;
}

function libraryUrl(release: string, name: string): string {
  return pathToFileURL(join(release, `dist/server/libs/${name}/src/index.js`)).href;
}

function moduleUrl(release: string, app: string, name: string): string {
  return pathToFileURL(join(release, `dist/${app}/apps/${app}/src/${name}.js`)).href;
}

/** Breaks lines down to `depth` only, which gives about one record per line. */
function formatJson(value: unknown, depth: number, indent = ''): string {
  if (depth === 0 || typeof value !== 'object' || value === null) return JSON.stringify(value);
  const isList = Array.isArray(value);
  const lines = Object.entries(value).map(
    ([name, item]) =>
      `${indent}  ${isList ? '' : `${JSON.stringify(name)}: `}${formatJson(item, depth - 1, `${indent}  `)}`,
  );
  return `${isList ? '[' : '{'}\n${lines.join(',\n')}\n${indent}${isList ? ']' : '}'}`;
}
