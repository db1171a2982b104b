import { Stack } from '@mantine/core';
import type { ReactNode } from 'react';
import { Loaded } from '../components/loaded.js';
import { Empty, Panel } from '../components/panel.js';
import { RolloutPanel } from '../rollouts/rollout-panel.js';
import { RolloutTable } from '../rollouts/rollout-table.js';
import { useRoute } from '../shell/route.js';
import type { Workspace } from './workspace.js';

export function RolloutsTab({ workspace: { rollouts, canWrite } }: { readonly workspace: Workspace }): ReactNode {
  const wanted = useRoute().options.get('rollout');
  return (
    <Stack>
      <Loaded query={rollouts}>
        {({ rollouts: all }) => {
          const shown = wanted === null ? all[0] : all.find(({ id }) => String(id) === wanted);
          const others = all.filter((rollout) => rollout !== shown);
          return (
            <>
              {shown === undefined ? (
                <Panel title="Roll-outs">
                  {wanted === null ? (
                    <Empty title="No roll-outs yet">
                      Edit values, review the draft, and choose Check and save, or Roll out.
                    </Empty>
                  ) : (
                    <Empty title={`Roll-out ${wanted} is not among the recent ones of this namespace`} />
                  )}
                </Panel>
              ) : (
                <RolloutPanel key={shown.id} rollout={shown} canWrite={canWrite} />
              )}
              {others.length > 0 && (
                <Panel title={shown === all[0] ? 'Earlier' : 'Others'}>
                  <RolloutTable rollouts={others} showsNamespace={false} />
                </Panel>
              )}
            </>
          );
        }}
      </Loaded>
    </Stack>
  );
}
