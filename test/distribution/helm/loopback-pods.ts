import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { CLI_ENTRY } from '../../support/cli.js';
import { Program } from '../../support/launcher/program.js';
import { waitFor } from '../../support/wait-for.js';
import { find, type Manifest, NAMESPACE, podOf, secretValue } from './chart.js';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const CLUSTER_DNS = new URL('cluster-dns.mjs', import.meta.url).href;
const READY_LIMIT_MS = 60_000;

type Probe = 'startupProbe' | 'livenessProbe' | 'readinessProbe';

const addressOf = (ordinal: number): string => `127.0.37.${ordinal + 1}`;

/**
 * Does the kubelet's part for a rendered StatefulSet, with a process for each pod. Only three things differ from the manifests:
 * mount paths lie below a directory of the pod, a pod listens on its own loopback address, and DNS names map to those addresses.
 */
export class LoopbackPods implements AsyncDisposable {
  private readonly directory = mkdtempSync(join(tmpdir(), 'latchkey-pods-'));
  private readonly running = new Map<number, Program>();
  private log = '';

  /** @param manifests including the Secrets that the user provides */
  constructor(public manifests: readonly Manifest[]) {
    // The image has the CLI on its PATH.
    symlinkSync(CLI_ENTRY, join(this.directory, 'latchkey'));
  }

  start(ordinal: number): void {
    this.mountVolumes(ordinal);
    const [command, ...args] = this.container.command;
    const onOutput = (text: string): void => void (this.log += text);
    const program = new Program(command, args, { cwd: ROOT, env: this.environment(ordinal), onOutput, detached: true });
    // As in a container, all processes end with the first.
    program.child.once('exit', () => {
      try {
        process.kill(-Number(program.child.pid), 'SIGKILL');
      } catch {
        // None was left.
      }
    });
    this.running.set(ordinal, program);
  }

  /** Returns the exit code. */
  async stop(ordinal: number, signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    const program = this.running.get(ordinal);
    await program?.stop(signal);
    return (await program?.ended)?.code ?? null;
  }

  /** Writes the Secrets into a pod's volumes, as at its start and after they have changed. */
  mountVolumes(ordinal: number): void {
    for (const { name, mountPath } of this.container.volumeMounts) {
      const target = this.pathIn(ordinal, mountPath);
      mkdirSync(target, { recursive: true });
      for (const [path, content] of this.filesOf(name)) {
        mkdirSync(dirname(join(target, path)), { recursive: true });
        writeFileSync(join(target, path), content);
      }
    }
  }

  /** Like the kubelet, it sends no token and does not verify the certificate. */
  async probe(ordinal: number, probe: Probe): Promise<boolean> {
    const { path, port: portName, scheme } = this.container[probe].httpGet;
    const port = this.container.ports.find(({ name }: Manifest) => name === portName).containerPort;
    const options = { host: addressOf(ordinal), port, path, rejectUnauthorized: false, agent: false };
    const [response] = await once((scheme === 'HTTPS' ? https : http).get(options), 'response');
    return response.resume().statusCode === 200;
  }

  async waitFor(probe: Probe, ...ordinals: number[]): Promise<void> {
    for (const ordinal of ordinals) {
      const what = (): string => `the ${probe} of pod ${ordinal}\n${this.log}`;
      await waitFor(what, async () => (await this.probe(ordinal, probe)) || null, READY_LIMIT_MS);
    }
  }

  /** `kubectl exec <pod> -- node <args>`. Returns the standard output. */
  async exec(ordinal: number, ...args: string[]): Promise<string> {
    const options = { cwd: ROOT, env: this.environment(ordinal) };
    return (await promisify(execFile)(process.execPath, args, options)).stdout;
  }

  /** `kubectl exec -i <pod> -- sh -c <script>`. Returns the standard output. */
  async shell(ordinal: number, script: string, input?: Buffer): Promise<Buffer> {
    const options = { cwd: this.directory, env: this.environment(ordinal), encoding: 'buffer' } as const;
    const running = promisify(execFile)('sh', ['-c', script], options);
    running.child.stdin?.end(input);
    return (await running).stdout;
  }

  /** Deletes a pod's claim. */
  deleteVolume(ordinal: number, name: string): void {
    const { mountPath } = this.container.volumeMounts.find((mount: Manifest) => mount.name === name);
    rmSync(this.pathIn(ordinal, mountPath), { recursive: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.running.keys()].map((ordinal) => this.stop(ordinal, 'SIGKILL')));
    rmSync(this.directory, { recursive: true, force: true });
  }

  private get container(): Manifest {
    return podOf(this.manifests).containers[0];
  }

  private pathIn(ordinal: number, path: string): string {
    return join(this.directory, String(ordinal), path);
  }

  private filesOf(volumeName: string): [path: string, content: string][] {
    const { secret, projected } = podOf(this.manifests).volumes.find(({ name }: Manifest) => name === volumeName) ?? {};
    // Kubernetes fills the service account's token, and there is no API server here.
    if (secret?.optional === true) return [];
    const sources = secret ? [{ secret: { name: secret.secretName } }] : (projected?.sources ?? []);
    return sources.flatMap(({ secret: { name, items } }: Manifest) => {
      const all = Object.keys(find(this.manifests, 'Secret', name).data).map((key) => ({ key, path: key }));
      return (items ?? all).map(({ key, path }: Manifest) => [path, secretValue(this.manifests, name, key)]);
    });
  }

  private environment(ordinal: number): Record<string, string> {
    const fields: Record<string, string> = { 'metadata.name': `latchkey-${ordinal}` };
    const env: Record<string, string> = {};
    for (const { name, value, valueFrom } of this.container.env) {
      const text: string = value ?? fields[valueFrom.fieldRef.fieldPath];
      const expanded = text.replaceAll(/\$\((\w+)\)/g, (whole, variable) => env[variable] ?? whole);
      const isMounted = this.container.volumeMounts.some(({ mountPath }: Manifest) => text.startsWith(`${mountPath}/`));
      env[name] = isMounted ? this.pathIn(ordinal, expanded) : expanded.replace(/^0\.0\.0\.0$/, addressOf(ordinal));
    }
    return {
      ...env,
      PATH: `${this.directory}:${dirname(process.execPath)}:${process.env['PATH']}`,
      NODE_OPTIONS: `${env['NODE_OPTIONS']} --import ${CLUSTER_DNS}`,
      TEST_HOSTS: JSON.stringify(this.hosts()),
    };
  }

  /** The records that Kubernetes would publish before any pod is ready. The client service leads to the first pod. */
  private hosts(): Record<string, string> {
    const { serviceName, replicas } = find(this.manifests, 'StatefulSet').spec;
    const { clusterIP, publishNotReadyAddresses } = find(this.manifests, 'Service', serviceName).spec;
    const hosts: Record<string, string> = { [`latchkey.${NAMESPACE}.svc`]: addressOf(0) };
    if (clusterIP !== 'None' || publishNotReadyAddresses !== true) return hosts;
    for (let ordinal = 0; ordinal < replicas; ordinal += 1)
      hosts[`latchkey-${ordinal}.${serviceName}.${NAMESPACE}.svc.cluster.local`] = addressOf(ordinal);
    return hosts;
  }
}
