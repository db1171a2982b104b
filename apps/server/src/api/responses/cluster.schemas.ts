import * as z from 'zod';
import { revision } from './shared-schemas.js';

const leaderId = z.string().nullable();
export const Member = z.object({
  id: z.string(),
  peerUrl: z.string(),
  role: z.enum(['voter', 'learner']),
  connected: z.boolean(),
});
export const Members = z.object({
  leaderId,
  lastLogIndex: z.int(),
  members: z.array(Member.extend({ matchIndex: z.int().nullable() })),
});

const Versions = z.object({
  clusterVersion: z.int().describe('The replicated version that decides which features are on.'),
  supportedClusterVersion: z.int(),
  laggingMembers: z.array(z.string()).describe('Members that hold the cluster version back.'),
});

const Standby = z.object({
  processes: z.array(
    z.object({
      name: z.string(),
      role: z.enum(['active', 'standby']),
      liveness: z.enum(['live', 'silent', 'absent']),
      stopping: z.boolean(),
      canTakeOver: z.boolean(),
      problem: z.string().nullable().describe('Why the process cannot be counted on.'),
      reachesActive: z.boolean(),
      addresses: z.array(z.string()),
      version: z.string(),
      maxClusterVersion: z.int(),
      encryptionKeyIds: z.array(z.string()),
    }),
  ),
  toleratedProcessFailures: z.int().describe('A failure of the database is never tolerated.'),
  takeoverSize: z
    .object({ versionCount: z.int(), byteCount: z.int(), roundTripMs: z.int(), ratio: z.number() })
    .describe('What a takeover loads. Above a `ratio` of 1, calls other than renewals wait over 2.5 s.'),
});

export const Status = z.object({
  clusterId: z.string(),
  historyId: z.string().nullable().describe('Changes when the cluster is recreated or restored.'),
  nodeId: z.string(),
  role: z.enum(['leader', 'follower', 'candidate', 'learner']),
  term: z.int(),
  leaderId,
  commitIndex: z.int(),
  appliedIndex: z.int(),
  firstLogIndex: z.int(),
  lastLogIndex: z.int(),
  checkpointIndex: z.int(),
  revision,
  stateHash: z.string(),
  members: z.array(Member),
  version: z.string(),
  ...Versions.shape,
  phase: z.string().describe('`running` while the node takes part in the cluster.'),
  rejoining: z.string().nullable().describe('Why the node has discarded its state, if it has.'),
  storeTrouble: z.string().nullable(),
  checksSecrets: z.boolean().optional().describe('The node warns of secrets that it cannot decrypt.'),
  standby: Standby.optional().describe('Present only with `LATCHKEY_STANDBY`.'),
  quota: z.object({
    state: z.enum(['ok', 'warning', 'exceeded']),
    quotaBytes: z.int().describe('0: unlimited.'),
    dataBytes: z.int(),
    keyCount: z.int(),
  }),
  warnings: z
    .array(z.object({ code: z.string(), message: z.string() }))
    .describe(
      'Unsafe settings of this node. `NO_AUTHENTICATION`: it listens beyond loopback with authentication off. ' +
        '`CERTIFICATE_EXPIRING`: a certificate or CA that it uses expires soon. Also `TLS_FILES_REFUSED`, `STORE_FAILING`, ' +
        '`STORE_CORRUPT`, `CLUSTER_VERSION_TOO_LOW`, `STORE_BLOATED`, `DATABASE_SLOW`, `DURABILITY_WAIVED`, `STATE_DIFFERS`, `SECRETS_UNREADABLE`, `ENCRYPTION_KEYS_DIFFER` and `SECRET_FILE_LOST`. ' +
        'More codes may be added.',
    ),
});

const DiskLatency = z
  .object({ writes: z.int(), slowWrites: z.int(), meanMs: z.number(), maxMs: z.number() })
  .describe('Log writes of the last five minutes.');
export const MemberHealth = Member.extend({
  reachable: z.boolean(),
  version: z.string().nullable(),
  lagEntries: z.int().nullable().describe('Committed log entries that the member lacks.'),
  roundTripMs: z.number().nullable(),
  clockOffsetMs: z.number().nullable().describe("The member's wall clock minus that of the responding node."),
  report: z
    .object({
      status: Status,
      notReady: z.string().nullable(),
      disk: DiskLatency,
      writeTestAgeMs: z
        .int()
        .nullable()
        .optional()
        .describe('Age of the last test write, which this request also starts.'),
    })
    .nullable(),
});

export const GetHealthResponse = z.object({ status: z.literal('ok') });
export const GetReadinessResponse = z.object({ status: z.literal('ready'), versionSkew: Versions.optional() });
export const GetClusterHealthResponse = z.object({
  nodeId: z.string(),
  leaderId,
  members: z.array(MemberHealth),
  peerScheme: z
    .enum(['http', 'https'])
    .optional()
    .describe(
      'How this node dials its peers, whatever their `peerUrl` says. Absent if TLS is optional, or the transport is a plug-in.',
    ),
});
export const TransferLeadershipResponse = z.object({ leaderId: z.string() });
export const SafeToStopResponse = z.object({
  nodeId: z.string(),
  process: z.string().optional().describe('With standbys: the process that the verdict is for.'),
  safe: z.boolean(),
  code: z
    .enum(['SPARE', 'OUTAGE', 'NEEDED'])
    .describe(
      'SPARE: the cluster goes on without it. OUTAGE: it may stop, but the cluster may then be down. NEEDED: it must wait.',
    ),
  reason: z.string(),
});
