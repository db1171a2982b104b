import type {
  ClusterHealthResult,
  Member,
  MemberHealth,
  MembersResult,
  StatusResult,
  TransferResult,
} from '@latchkey/contracts';

type Status = Required<Omit<StatusResult, 'standby'>> &
  Pick<StatusResult, 'standby'> & {
    /** `running` while the node takes part in the cluster. */
    readonly phase: string;
    /** Why the node has discarded its state, if it has. */
    readonly rejoining: string | null;
    readonly storeTrouble: string | null;
    /** The node warns of secrets that it cannot decrypt. */
    readonly checksSecrets?: boolean;
  };

export type ClusterSchemas = {
  Member: Member;
  Members: MembersResult;
  Status: Status;
  MemberHealth: MemberHealth<Status>;
  GetClusterHealthResponse: ClusterHealthResult<Status>;
  TransferLeadershipResponse: TransferResult;
  GetHealthResponse: { readonly status: 'ok' };
  GetReadinessResponse: {
    readonly status: 'ready';
    readonly versionSkew?: Pick<Status, 'clusterVersion' | 'supportedClusterVersion' | 'laggingMembers'>;
  };
  SafeToStopResponse: {
    readonly nodeId: string;
    /** With standbys: the process that the verdict is for. */
    readonly process?: string;
    readonly safe: boolean;
    /** SPARE: the cluster goes on without it. OUTAGE: it may stop, but the cluster may then be down. NEEDED: it must wait. */
    readonly code: 'SPARE' | 'OUTAGE' | 'NEEDED';
    readonly reason: string;
  };
};
