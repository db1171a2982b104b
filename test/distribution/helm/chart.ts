import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { parseAllDocuments } from 'yaml';

export const CHART = fileURLToPath(new URL('../../../deploy/helm/latchkey', import.meta.url));
export const NAMESPACE = 'shop';

// oxlint-disable-next-line typescript/no-explicit-any -- tests read manifests as Kubernetes does, by path
export type Manifest = any;
export type Values = Readonly<Record<string, unknown>>;

export const REQUIRED_VALUES = {
  image: { repository: 'latchkey' },
  storage: { postgres: { existingSecrets: ['db-0', 'db-1', 'db-2', 'db-3'] } },
};

/** Without a kubeconfig of the test's own, Helm gets none, so that it never sees the developer's cluster. */
export async function helm(args: readonly string[], values: Values, kubeconfig = '/dev/null'): Promise<string> {
  const env = { PATH: process.env['PATH'], HOME: process.env['HOME'], KUBECONFIG: kubeconfig };
  const running = promisify(execFile)('helm', [...args, '--namespace', NAMESPACE, '--values', '-'], { env });
  running.child.stdin?.end(JSON.stringify({ ...REQUIRED_VALUES, ...values }));
  return (await running).stdout;
}

/** @param kubeconfig of the API server that the chart's `lookup` calls ask */
export async function render(values: Values = {}, kubeconfig?: string): Promise<Manifest[]> {
  const flags = kubeconfig === undefined ? [] : ['--dry-run=server', '--disable-openapi-validation'];
  const text = await helm(['template', 'latchkey', CHART, ...flags], values, kubeconfig);
  return parseAllDocuments(text).flatMap((document) => {
    if (document.errors.length > 0) throw document.errors[0];
    return document.toJS() ?? [];
  });
}

export function find(manifests: readonly Manifest[], kind: string, name = 'latchkey'): Manifest {
  const found = manifests.find((manifest) => manifest.kind === kind && manifest.metadata.name === name);
  if (found === undefined) throw new Error(`no ${kind} ${name}`);
  return found;
}

export const podOf = (manifests: readonly Manifest[]): Manifest => find(manifests, 'StatefulSet').spec.template.spec;

export const environmentOf = (manifests: readonly Manifest[]): Record<string, string> =>
  Object.fromEntries(podOf(manifests).containers[0].env.map(({ name, value }: Manifest) => [name, value]));

export const secretValue = (manifests: readonly Manifest[], name: string, key: string): string =>
  Buffer.from(find(manifests, 'Secret', name).data[key], 'base64').toString();

export function secret(name: string, values: Readonly<Record<string, string>>): Manifest {
  const data = Object.entries(values).map(([key, value]) => [key, Buffer.from(value).toString('base64')]);
  return { kind: 'Secret', metadata: { name }, data: Object.fromEntries(data) };
}
