import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parse } from 'yaml';
import type { ClusterState } from '../../../apps/cli/src/supervisor/cluster-state.js';
import { waitFor } from '../../support/wait-for.js';
import { readCliSurface } from '../surface/cli-surface.js';
import { readMetricSurface } from '../surface/metric-surface.js';
import { emitDeclarations, formatDeclarations } from '../surface/sdk-declarations.js';
import { captureData, type Fixtures, type RunningNode } from './capture-data.js';

const CLI = 'dist/cli/apps/cli/src/main.js';
/** Not the defaults, which a development cluster may be using. */
const PORT_FLAGS = ['--client-port', '9361', '--peer-port', '9461'];
const START_TIMEOUT_MS = 120_000;

/** Returns the exit code. */
export async function main([path]: readonly string[]): Promise<number> {
  if (path === undefined || !existsSync(join(path, CLI))) {
    console.error('usage: node tools/capture-release.mjs <checkout of a release, after npm ci && npm run build>');
    return 2;
  }
  const release = resolve(path);
  const { version } = JSON.parse(readFileSync(join(release, 'package.json'), 'utf8')) as { version: string };
  const fixtures = { ...(await captureCluster(release)), ...(await captureStaticSurface(release)) };
  const directory = new URL(`../fixtures/${version}/`, import.meta.url);
  mkdirSync(directory, { recursive: true });
  for (const [name, content] of Object.entries(fixtures)) {
    const isRaw = typeof content === 'string' || content instanceof Uint8Array;
    writeFileSync(new URL(name, directory), isRaw ? content : `${formatJson(content, 2)}\n`);
  }
  console.log(`captured ${version}: ${Object.keys(fixtures).join(', ')}`);
  return 0;
}

async function captureStaticSurface(release: string): Promise<Fixtures> {
  const { runProgram } = await import(moduleUrl(release, 'cli', 'program'));
  const { Environment } = await import(moduleUrl(release, 'server', 'settings/environment'));
  const { Command } = createRequire(join(release, CLI))('commander');
  return {
    'cli.json': await readCliSurface(Command, runProgram),
    'settings.json': new Environment(),
    'sdk-declarations.txt': formatDeclarations(emitDeclarations(release)),
  };
}

async function captureCluster(release: string): Promise<Fixtures> {
  const data = mkdtempSync(join(tmpdir(), 'latchkey-capture-'));
  // Under root, Postgres runs as another user.
  chmodSync(data, 0o755);
  const up = spawn(process.execPath, [join(release, CLI), 'up', '--data', data, '--stop-with-stdin', ...PORT_FLAGS], {
    stdio: ['pipe', 'ignore', 'inherit'],
  });
  const exited = once(up, 'exit');
  const portable = (name: string): string =>
    readFileSync(join(data, name), 'utf8')
      .replaceAll(data, '/data')
      .replaceAll(/latchkey:\w+@/g, 'latchkey:password@');
  try {
    const nodes = await waitFor('the cluster', () => readyNodes(data), START_TIMEOUT_MS);
    const fixtures = await captureData(await import(moduleUrl(release, 'sdk', 'index')), nodes);
    const metrics = await Promise.all(nodes.map(async ({ url }) => (await fetch(`${url}/metrics`)).text()));
    return {
      ...fixtures,
      'cluster.json': portable('cluster.json'),
      'cluster.yaml': portable('cluster.yaml'),
      'openapi.json': await (await fetch(`${nodes[0]?.url}/docs/openapi.json`)).json(),
      'metrics.json': readMetricSurface(metrics.join('\n')),
    };
  } finally {
    up.stdin.end();
    await exited;
    rmSync(data, { recursive: true, force: true });
  }
}

async function readyNodes(data: string): Promise<RunningNode[] | null> {
  const state = JSON.parse(readFileSync(join(data, 'cluster.json'), 'utf8')) as ClusterState;
  const described = parse(readFileSync(join(data, 'cluster.yaml'), 'utf8')) as { nodes: { databaseUrl?: string }[] };
  const nodes: RunningNode[] = [];
  for (const [position, { id, clientUrl: url, process: child }] of state.nodes.entries()) {
    const databaseUrl = described.nodes[position]?.databaseUrl;
    if (child === null || databaseUrl === undefined || !(await fetch(`${url}/readyz`)).ok) return null;
    nodes.push({ id, url, databaseUrl, pid: child.pid });
  }
  return nodes;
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
