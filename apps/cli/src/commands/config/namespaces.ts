import type { BrowsePage, SettingTreeEntry } from '@latchkey/contracts';
import type { Command } from 'commander';
import { requestJson, type HttpOptions } from '../../client/http-client.js';
import { withOneCluster } from '../../client/one-cluster.js';
import type { Output } from '../../output/output.js';
import { formatTable } from '../../output/table.js';
import { globalOptions } from '../../client/global-options.js';

/** The most that a node returns. */
const PAGE_SIZE = 200;

type Namespace = { readonly name: string; readonly keyCount: number };

export function addNamespacesCommand(config: Command, output: Output): void {
  config
    .command('namespaces')
    .description('Lists the namespaces that have settings, as far as you may read them.')
    .action(async (_flags: unknown, command: Command) => {
      const options = globalOptions(command);
      const namespaces = await readNamespaces(withOneCluster(options, output));
      if (options.json) return output.json({ namespaces });
      if (namespaces.length === 0) return output.line('no namespaces');
      output.line(
        formatTable<Namespace>(
          [
            { heading: 'NAMESPACE', cell: ({ name }) => name },
            { heading: 'KEYS', cell: ({ keyCount }) => String(keyCount), align: 'right' },
          ],
          namespaces,
        ),
      );
    });
}

export async function readNamespaces(options: HttpOptions): Promise<readonly Namespace[]> {
  // By name, because a namespace that is created meanwhile shifts the pages.
  const counts = new Map<string, number>();
  for (let offset = 0; ; offset += PAGE_SIZE) {
    const path = `/v1/browse/settings?limit=${PAGE_SIZE}&offset=${offset}`;
    // The wire contract of the path.
    const { items, total } = (await requestJson(options, { method: 'GET', path })) as BrowsePage<SettingTreeEntry>;
    for (const item of items) counts.set(item.path.replace(/\/$/, ''), item.count ?? 0);
    if (offset + PAGE_SIZE >= total) return Array.from(counts, ([name, keyCount]) => ({ name, keyCount }));
  }
}
