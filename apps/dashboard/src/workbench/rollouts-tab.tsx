import { Stack } from '@mantine/core';
import type { ReactNode } from 'react';
import { Loaded } from '../components/loaded.js';
import { Empty, Panel } from '../components/panel.js';
import { FleetGate } from '../instances/fleet-gate.js';
import { RolloutPanel } from '../rollouts/rollout-panel.js';
import { RolloutTable } from '../rollouts/rollout-table.js';
import type { Workspace } from './workspace.js';

export function RolloutsTab({ workspace: { rollouts, canWrite } }: { readonly workspace: Workspace }): ReactNode {
  return (
    <FleetGate>
      <Stack>
        <Loaded query={rollouts}>
          {({ rollouts: [newest, ...earlier] }) =>
            newest === undefined ? (
              <Panel title="Roll-outs">
                <Empty title="No roll-outs yet">
                  Edit values, review the draft, and choose Check and save, or Roll out.
                </Empty>
              </Panel>
            ) : (
              <>
                <RolloutPanel rollout={newest} canWrite={canWrite} />
                {earlier.length > 0 && (
                  <Panel title="Earlier">
                    <RolloutTable rollouts={earlier} showsNamespace={false} />
                  </Panel>
                )}
              </>
            )
          }
        </Loaded>
      </Stack>
    </FleetGate>
  );
}
