// The law: whatever is stored while a sync waits, that change is not lost, and the sync is stored whole or not at all.
import type { ClientRequest } from '@latchkey/contracts';
import { Scheduler } from '@latchkey/scheduler';
import { key } from '@latchkey/state-machine';
import { expect, it, onTestFinished, vi } from 'vitest';
import { CORES } from '../../../apps/sdk/src/client-internals.js';
import type { RequestPort } from '../../../apps/sdk/src/requests/request-port.js';
import { ServiceCluster } from '../../support/service-cluster.js';

type Change = { readonly layer: 'first' | 'second'; readonly name: string } | 'a rival sync';

/** Stops every job from that number on, counted from now, until `resume`. Each `await` of a sync is followed by a job. */
function pauseAt(number: number) {
  const { run } = Scheduler.prototype;
  const paused: (() => void)[] = [];
  const spy = vi.spyOn(Scheduler.prototype, 'run');
  onTestFinished(() => spy.mockRestore());
  const reached = new Promise<void>((onReached) => {
    spy.mockImplementation(function (this: Scheduler, steps) {
      if (spy.mock.calls.length < number) return run.call(this, steps);
      onReached();
      return new Promise<void>((resolve) => paused.push(resolve)).then(() => run.call(this, steps));
    });
  });
  return { reached, paused, admitOthers: () => spy.mockRestore() };
}

it.each<[Change, boolean, string]>([
  [{ layer: 'first', name: 'a' }, false, 'REVISION_MISMATCH: 9, 1'],
  [{ layer: 'second', name: 'a' }, true, 'REVISION_MISMATCH: 1, 9'],
  [{ layer: 'first', name: 'unrelated' }, true, 'ok: 2, 2'],
  ['a rival sync', true, 'REVISION_MISMATCH: 9, 9'],
])('with %j at any wait, after a plan with check %s, gives %s', async (change, check, expected) => {
  const cluster = await new ServiceCluster({}, 'manual').start();
  const connect = async (node: string) => CORES.get(await cluster.connect([node]))?.requests as RequestPort;
  const [own, other] = [await connect('n1'), await connect('n2')];
  const outcomes: string[] = [];
  for (let number = 1; ; number += 1) {
    const namespaces = ['first', 'second'].map((layer) => `${layer}${number}`);
    const plan = async (port: RequestPort, value: number): Promise<ClientRequest<'configFolderSync'>> => {
      const content = Buffer.from(`{"a": ${value}}`);
      // Four files are compared at once, so a fifth is compared at a later revision.
      const others = check ? [] : [1, 2, 3].map((each) => `other${each}-${number}`);
      const files = [...namespaces, ...others].map((namespace) => ({
        namespace,
        fileName: 'a.json',
        format: 'json' as const,
        content,
      }));
      const { basis } = await cluster.settle(port.call({ op: 'configFolderPlan', files, source: 'git', check }));
      return { op: 'configFolderSync', files, source: 'git', basis };
    };
    await cluster.settle(own.call(await plan(own, 1)));
    const [request, pause] = [await plan(own, 2), pauseAt(number)];
    const result = own.call(request).then(
      () => 'ok',
      (error: unknown) => String(Object(error).code),
    );
    await cluster.settle(Promise.race([result, pause.reached]));
    pause.admitOthers();
    if (pause.paused.length === 0) break;
    if (change === 'a rival sync') await cluster.settle(other.call(await plan(other, 9)));
    else {
      const changes = [{ key: change.name, value: Buffer.from('9') }];
      await cluster.settle(other.call({ op: 'configChange', namespace: `${change.layer}${number}`, changes }));
    }
    for (const resume of pause.paused) resume();
    const code = await cluster.settle(result);
    const { reader } = cluster.at('n1').node.state;
    const values = namespaces.map((namespace) =>
      new TextDecoder().decode(reader.get(key(`config/${namespace}/a`))?.value),
    );
    outcomes.push(`${code}: ${values.join(', ')}`);
  }
  expect([outcomes.length > 4, ...new Set(outcomes)]).toEqual([true, expected]);
});
