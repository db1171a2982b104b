import type { ReactNode } from 'react';
import { ownMember, useCluster } from '../api/queries.js';
import { Loaded } from '../components/loaded.js';
import { Empty } from '../components/panel.js';

/** The first cluster version with instances, checks and roll-outs. */
export const FLEET_VERSION = 6;

/** False until the version is known. A node that is not a member reports none, and answers for itself. */
export function useHasFleet(version = FLEET_VERSION): boolean {
  const { data } = useCluster();
  return data !== undefined && (ownMember(data)?.report?.status.clusterVersion ?? version) >= version;
}

/** Shows its children, or why the cluster is too old for them. */
export function FleetGate({ children }: { readonly children: ReactNode }): ReactNode {
  const cluster = useCluster();
  if (useHasFleet()) return children;
  return (
    <Loaded query={cluster}>
      {(data) => (
        <Empty title={`Instances and roll-outs need cluster version ${FLEET_VERSION}`}>
          This cluster is at version {ownMember(data)?.report?.status.clusterVersion}. The version rises once every
          member is upgraded and LATCHKEY_MAX_CLUSTER_VERSION allows it.
        </Empty>
      )}
    </Loaded>
  );
}
