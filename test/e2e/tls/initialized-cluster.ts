import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { InitResult } from '../../../apps/cli/src/init/init-cluster.js';
import { CLI_ENTRY, runCli } from '../../support/cli.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { Program } from '../../support/launcher/program.js';
import { waitFor } from '../../support/wait-for.js';
import { httpsCall } from './https-call.js';

/** Three nodes from `latchkey init`. Each runs in a directory that has only the files that init lists for it. */
export class InitializedCluster {
  private readonly programs = new Map<string, Program>();

  private constructor(
    private readonly root: string,
    readonly files: InitResult,
  ) {}

  static async create(): Promise<InitializedCluster> {
    const root = mkdtempSync(join(tmpdir(), 'latchkey-init-'));
    const [port] = await freePorts(6);
    const flags = [`--dir=${join(root, 'admin')}`, `--client-port=${port}`, `--peer-port=${port + 3}`, '--json'];
    const { stdout, stderr } = await runCli(['127.0.0.1'], ['init', '--hosts=127.0.0.1,127.0.0.1,127.0.0.1', ...flags]);
    if (stderr !== '') throw new Error(stderr);
    const cluster = new InitializedCluster(root, JSON.parse(stdout));
    for (const { id } of cluster.files.nodes) cluster.deploy(id);
    return cluster;
  }

  get endpoints(): string[] {
    return this.files.nodes.map(({ endpoint }) => endpoint);
  }

  /** A file in the administrator's directory. */
  path(name: string): string {
    return join(this.files.directory, name);
  }

  read(name: string): string {
    return readFileSync(this.path(name), 'utf8');
  }

  clusterFile(id: string): string {
    return join(this.root, id, 'cluster.yaml');
  }

  log(id: string): string {
    return this.programs.get(id)?.output ?? '';
  }

  deploy(id: string): void {
    const own = this.files.nodes.filter((node) => node.id === id).flatMap(({ files }) => files);
    mkdirSync(join(this.root, id), { recursive: true });
    for (const file of [...this.files.sharedFiles, ...own]) copyFileSync(file, join(this.root, id, basename(file)));
  }

  /** @param variables by node id */
  async start(variables: Record<string, Record<string, string>>): Promise<void> {
    for (const { id } of this.files.nodes) {
      const args = [CLI_ENTRY, 'node', '--config', this.clusterFile(id), '--node-id', id];
      this.programs.set(id, Program.node(args, { env: { ...process.env, ...variables[id] } }));
    }
    const tls = { ca: this.read('ca.crt'), cert: this.read('node-n1.crt'), key: this.read('node-n1.key') };
    for (const url of this.endpoints) {
      const isReady = async () => (await httpsCall(`${url}/readyz`, tls)).status === 200 || null;
      await waitFor(
        () => `${url}\n${[...this.programs.values()].map(({ output }) => output).join('')}`,
        isReady,
        90_000,
      );
    }
  }

  async remove(): Promise<void> {
    await Promise.all([...this.programs.values()].map((program) => program.stop()));
    rmSync(this.root, { recursive: true, force: true });
  }
}
