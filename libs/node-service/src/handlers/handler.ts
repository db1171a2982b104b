import type { KindOf, OperationName, RequestOf, ResultOf, StatusResult } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import type { LeaseClient } from '../leases/lessor/index.js';
import type { Clock } from '@latchkey/replica';
import type { Command, LeaseId, Need, Outcome, StateReader } from '@latchkey/state-machine';
import type { Guard } from '../auth/principal.js';
import type { ConfigParts } from '../config/commit/config-parts.js';
import type { SettingsWrite } from '../config/planner/review.js';
import type { AcceptanceCalls } from '../config/readers/acceptance-calls.js';
import type { Acceptances } from '../config/readers/acceptances.js';
import type { Questions } from '../config/readers/questions.js';
import type { PastValues } from '../cluster/history/past-values.js';
import type { LockView } from '../locks/lock-view.js';
import type { ClientReports } from '../monitoring/problems/client-reports.js';
import type { ReturningReaders } from '../config/readers/returning-readers.js';
import type { RollCall } from '../config/readers/roll-call.js';
import type { Standbys } from '../ports/standbys.js';
import type { WireError } from '../wire/wire-error.js';
import type { Call, RunCall } from '../call/call.js';
import type { HandlerName } from '../cluster/log/leader-request-router.js';

export type HandlerParts = {
  readonly reader: StateReader;
  readonly past: PastValues;
  readonly locks: LockView;
  readonly reports?: ClientReports;
  readonly leases: LeaseClient;
  readonly rollCall: RollCall;
  readonly questions: Questions;
  readonly acceptances: Acceptances;
  readonly acceptanceCalls: AcceptanceCalls;
  readonly returning: ReturningReaders;
  readonly config: ConfigParts;
  readonly clock: Clock;
  readonly standbys?: Standbys | undefined;
  readonly readBarrier: () => Promise<unknown>;
  readonly status: () => StatusResult;
  /** @throws ReplicaError */
  readonly askLeader: (handler: HandlerName, question: Uint8Array) => Promise<Uint8Array>;
};

export type Result<Name extends OperationName> = ResultOf<Name> | Promise<ResultOf<Name>>;

/** Becomes one command, in the log entry of its frame. Its `needs` are those of the command, which `apply` checks too. */
export type CommandHandler<Name extends OperationName> = {
  readonly toCommand: (request: RequestOf<Name>, newLeaseId: () => LeaseId) => Command;
  /**
   * Null if the outcome is that of another request, whose session sequence or idempotency key was used again. Check its type, and that
   * any record which the result shows is one that this request names: the caller may have no right to see others.
   */
  readonly toResult: (
    outcome: Exclude<Outcome, { readonly type: 'refused' }>,
    request: RequestOf<Name>,
    leaseRemainingMs: (ttlMs: number) => number,
  ) => ResultOf<Name> | WireError | null;
  /** Whether the request can be refused as REVISION_MISMATCH. Default: if it has `ifRevision`. */
  readonly isConditional?: (request: RequestOf<Name>) => boolean;
  /** The settings that it writes, if any. The result then has their warnings. */
  readonly settingsOf?: (request: RequestOf<Name>) => SettingsWrite | null;
};

/** What the caller's roles must allow. An empty list admits any valid identity. */
export type Ruled<Name extends OperationName> = { readonly needs: (request: RequestOf<Name>) => readonly Need[] };

/** Reads this node's state, after the frame's read barrier unless the request asks for none. `may` filters lists. */
export type ReadHandler<Name extends OperationName> = Ruled<Name> & {
  readonly read: (
    parts: HandlerParts,
    request: RequestOf<Name>,
    may: Guard['may'],
  ) => Result<Name> | Steps<Result<Name>>;
};

/** Begins with neither a log entry nor a read barrier, and leaves nothing half done if it fails. */
export type DirectHandler<Name extends OperationName> = Ruled<Name> & {
  readonly respond: (parts: HandlerParts, request: RequestOf<Name>, call: Call) => Result<Name>;
};

/** Reads, and then may propose commands of its own. It is authorized on an up-to-date state first. */
export type RunHandler<Name extends OperationName> = Ruled<Name> & {
  readonly run: (parts: HandlerParts, request: RequestOf<Name>, call: RunCall) => Promise<ResultOf<Name>>;
};

/** The handlers that suit each kind of operation. All but `toResult` throw a WireError to refuse. */
type HandlerByKind<Name extends OperationName> = {
  read: ReadHandler<Name> | DirectHandler<Name> | RunHandler<Name>;
  sessionWrite: CommandHandler<Name> | RunHandler<Name>;
  /** An acquire may wait, so `Acquisition` responds to it. */
  leaseWrite: Name extends 'acquire' ? Pick<CommandHandler<Name>, 'toCommand'> : CommandHandler<Name>;
  idempotentWrite: CommandHandler<Name> | DirectHandler<Name> | RunHandler<Name>;
  /** `ClientConnection` serves these. */
  connection: Ruled<Name>;
};

/** One handler for each operation of a table in `@latchkey/contracts`. */
export type Handlers<Table> = { readonly [Name in keyof Table & OperationName]: HandlerByKind<Name>[KindOf<Name>] };

export const anyIdentity = (): readonly Need[] => [];
