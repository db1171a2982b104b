import type { RequestOf } from '@latchkey/contracts';
import { grant, lease } from '../../../../../state-machine/src/test-support/commands.js';
import { reading } from '../../../../../state-machine/src/test-support/fleet.js';
import { LoneNode } from '../../../test-support/lone-node.js';

/** The JSON of each namespace's file. */
export type Folder = Readonly<Record<string, object>>;
export type Options = Partial<RequestOf<'configFolderPlan'>> &
  Parameters<LoneNode['call']>[1] & { readonly overwrite?: true };

export const OLD = { base: { host: 1 }, app: { user: 1 } };

export const filesOf = (folder: Folder, overwrite?: true) =>
  Object.entries(folder).map(([namespace, tree]) => ({
    namespace,
    fileName: `${namespace}.json`,
    format: 'json' as const,
    content: Buffer.from(JSON.stringify(tree)),
    ...(overwrite && { overwrite }),
  }));

/** A node that syncs folders, and instances that answer its questions. */
export class Site extends LoneNode {
  /** The numbers of the instances that were asked, in order. */
  readonly asked: number[] = [];
  /** The verdicts of the instances that do not accept. */
  readonly verdicts = new Map<number, 'rejected' | 'silent'>();

  static async synced(folder: Folder = OLD, options?: Parameters<LoneNode['start']>[0]): Promise<Site> {
    const site = await new Site().start(options);
    const seen = new Set<number>();
    site.service.node.state.onApply(() => {
      for (const { rollout, participants } of site.reader.rollouts.running.values()) {
        if (seen.has(rollout.id)) continue;
        seen.add(rollout.id);
        for (const leaseId of participants.keys())
          site.clock.defer(() => void site.answer(rollout.id, Number(leaseId)));
      }
    });
    await site.sync(folder);
    return site;
  }

  get values(): string {
    return `${this.setting('base/host')} ${this.setting('app/user')}`;
  }

  serve(number: number, ...layers: string[]): Promise<void> {
    const report = { prefixes: layers.map((each) => `config/${each}/`), path: '', isLayered: true };
    return this.settle(this.propose(grant(number, 60_000), reading(number, report)));
  }

  /** Sets a value by hand. It lets no time pass. */
  write(path: string, value: unknown, secret?: true): Promise<unknown> {
    const [namespace = '', ...names] = path.split('/');
    const change = { key: names.join('/'), value: value === null ? null : Buffer.from(JSON.stringify(value)) };
    return this.send({ op: 'configChange', namespace, changes: [{ ...change, ...(secret && { secret }) }] });
  }

  edit(path: string, value: unknown, secret?: true): Promise<unknown> {
    return this.settle(this.write(path, value, secret));
  }

  plan(folder: Folder, { overwrite, ...options }: Options = {}) {
    return this.call({ op: 'configFolderPlan', files: filesOf(folder, overwrite), ...options }, options);
  }

  /** Plans a sync, and gives the function that stores it. */
  async planned(folder: Folder, { principal, origin, overwrite, ...context }: Options = {}) {
    const caller = { ...(principal && { principal }), ...(origin && { origin, id: 1_000 }) };
    const request = { files: filesOf(folder, overwrite), ...context };
    const { basis } = await this.call({ op: 'configFolderPlan', ...request }, caller);
    return () => this.call({ op: 'configFolderSync', ...request, basis }, caller);
  }

  async sync(folder: Folder, options?: Options) {
    return (await this.planned(folder, options))();
  }

  /** Makes a commit in this namespace outdated, and changes none of its settings. It lets no time pass. */
  async disturb(namespace: string): Promise<void> {
    await this.send({ op: 'put', key: 'plain', value: Buffer.from('1') });
    await this.send({ op: 'configPurge', namespace });
  }

  private async answer(id: number, number: number): Promise<void> {
    this.asked.push(number);
    const verdict = this.verdicts.get(number) ?? 'accepted';
    if (verdict !== 'silent')
      await this.propose({ type: 'rolloutReport', id, leaseId: lease(number), verdict, reason: '' });
  }
}
