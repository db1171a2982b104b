import { errorBody, type AuthInfo, type ErrorBody, type OperationName } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import {
  ADMIN_ONLY,
  meets,
  TOKEN_PREFIX,
  type Actor,
  type AuthCommand,
  type CommandOrigin,
  type Need,
  type StateReader,
} from '@latchkey/state-machine';
import type { ClusterNode } from '../cluster/cluster-node.js';
import type { Proposer } from '../cluster/log/proposer.js';
import { bytesOfText, textOfBytes } from '../wire/key-text.js';
import { errorBodyOfRefusal, WireError } from '../wire/wire-error.js';
import type { AccessChanges } from './access-changes.js';
import type { ConfiguredTokens } from './configured-tokens.js';
import { permissionDenied, throwIfDenied, unauthenticated } from './denials.js';
import { principalOf, type Credentials, type Guard, type Principal } from './principal.js';
import { wireGrant, wireToken } from './wire-shapes.js';
import { bodyOf } from '../wire/failures.js';

const NO_NEEDS: readonly Need[] = [];
const NO_ORIGIN: CommandOrigin = { type: 'none' };
const BOOTSTRAPPING = errorBody('UNAVAILABLE', 'this node has not loaded its tokens and roles yet; retry later');
/** The length limit of an audit note's text, which keeps it within 1,024 bytes of UTF-8. */
const MAX_NOTE_CHARACTERS = 300;

export type AccessParts = {
  readonly reader: Pick<StateReader, 'auth' | 'lease'>;
  readonly node: Pick<ClusterNode, 'hasCaughtUp'>;
  readonly readBarrier: () => Promise<unknown>;
  readonly proposer: Pick<Proposer, 'propose'>;
  readonly tokens: Pick<ConfiguredTokens, 'requiresAuth' | 'install'>;
  readonly changes: Pick<AccessChanges, 'subscribe' | 'expect'>;
  readonly clock: Pick<Clock, 'wallTimeMs'>;
};

/** A function, so that no request computes its needs while authentication is off. */
type NeedsOf<Request> = (request: Request) => readonly Need[];

type Note = { readonly action: string; readonly target: string; readonly detail?: string };

/**
 * Decides what a caller may do, by this node's applied state. That state may lag, so a denial is confirmed after a read barrier, and
 * the state machine checks every write again in log order.
 */
export class AccessControl {
  constructor(private readonly parts: AccessParts) {}

  get isEnabled(): boolean {
    return this.parts.reader.auth.isEnabled || this.parts.tokens.requiresAuth;
  }

  /** Needs no leader for a credential that this node knows. @throws WireError UNAUTHENTICATED, UNAVAILABLE */
  async authenticate(credentials: Credentials): Promise<Principal> {
    const principal = principalOf(credentials);
    if (this.denial(principal) !== null) throwIfDenied(await this.confirm(principal, NO_NEEDS));
    return principal;
  }

  /** @throws WireError for a token that is not valid */
  async describe(principal: Principal): Promise<AuthInfo> {
    const denial = await this.admitNeeds(principal, NO_NEEDS);
    if (denial?.code !== 'UNAUTHENTICATED' || principal.credential.startsWith(TOKEN_PREFIX)) throwIfDenied(denial);
    const actor = this.actorOf(principal);
    if (actor === null) return { enabled: this.isEnabled };
    const { identity, roles, expiresAtMs } = wireToken(actor.credential, actor);
    const { isAdmin: admin, grants } = actor.permissions;
    return { enabled: true, identity, admin, roles, grants: grants.map(wireGrant), expiresAtMs };
  }

  /** The caller's identity. Null while authentication is off, and for a credential that is not valid. */
  identityOf(principal: Principal): string | null {
    const actor = this.actorOf(principal);
    return actor === null ? null : textOfBytes(actor.identity);
  }

  leaseCountOf(identity: string): number {
    return this.parts.reader.auth.leaseCountOf(bytesOfText(identity));
  }

  /** Calls `listener` whenever a caller may have lost access, until the returned function is called. */
  onChange(listener: () => void): () => void {
    return this.parts.changes.subscribe(listener);
  }

  /** Why the caller is denied, by the state applied so far; null if it is allowed. */
  denial(principal: Principal, needs: readonly Need[] = NO_NEEDS): ErrorBody | null {
    const { reader, tokens } = this.parts;
    if (!reader.auth.isEnabled) return tokens.requiresAuth ? BOOTSTRAPPING : null;
    const actor = this.actorOf(principal);
    if (actor === null) return unauthenticated(reader.auth, principal);
    for (const need of needs) if (!meets(reader, actor, need)) return permissionDenied(actor, need);
    return null;
  }

  requestDenial<Request>(principal: Principal, request: Request, needsOf: NeedsOf<Request>): ErrorBody | null {
    return this.isEnabled ? this.denial(principal, needsOf(request)) : null;
  }

  guard(principal: Principal, needs: readonly Need[]): Guard {
    return {
      denial: (found) => this.denial(principal, found === undefined ? needs : [...needs, ...found]),
      may: (need) => !this.isEnabled || this.denial(principal, [need]) === null,
    };
  }

  /**
   * Authorizes a request that has no read barrier of its own. Returns null if it may go ahead now, and otherwise the
   * decision after catching up.
   */
  admit<Request extends { readonly op: OperationName }>(
    principal: Principal,
    request: Request,
    needsOf: NeedsOf<Request>,
  ): Promise<ErrorBody | null> | null {
    if (!this.isEnabled && this.parts.node.hasCaughtUp) return null;
    // Operators need the status most when there is no quorum.
    if (request.op === 'status' && this.denial(principal) === null) return null;
    return this.admitNeeds(principal, needsOf(request));
  }

  /**
   * Decides on a state that includes everything acknowledged so far. Resolves to null if the caller is allowed, and
   * otherwise to the denial or to why no decision was possible.
   */
  async confirm(principal: Principal, needs: readonly Need[]): Promise<ErrorBody | null> {
    const { reader, tokens, readBarrier } = this.parts;
    // Authentication is never turned off again, so this needs no leader.
    if (principal.credential === '' && reader.auth.isEnabled) return this.denial(principal);
    try {
      await readBarrier();
      if (this.isEnabled) await tokens.install();
    } catch (error) {
      const body = bodyOf(error);
      // This concerns the installation of a configured token, not the caller's request.
      if (body.code !== 'OUTCOME_UNKNOWN') return body;
      return errorBody('UNAVAILABLE', `authentication is not set up yet (${body.message})`);
    }
    return this.denial(principal, needs);
  }

  /** Like `admit`. @throws WireError */
  async authorize(principal: Principal, needs: readonly Need[]): Promise<void> {
    throwIfDenied(await this.admitNeeds(principal, needs));
  }

  /** Adds the credential even while authentication is off here: it may be on by the time the entry is applied. */
  originOf({ credential }: Principal, origin: CommandOrigin = NO_ORIGIN): CommandOrigin {
    return credential === '' ? origin : { ...origin, credential };
  }

  /**
   * Runs an administrator's action that is not a command. The audit entry comes first: it authorizes the action in log order, and no
   * crash can leave the action unrecorded. A failure adds a second entry. @throws WireError
   */
  async audited<Result>(principal: Principal, note: Note, work: () => Promise<Result>): Promise<Result> {
    throwIfDenied(await this.confirm(principal, ADMIN_ONLY));
    if (!this.isEnabled) return work();
    await this.commit(principal, noteCommand(note)).catch((error: unknown) => {
      if (bodyOf(error).code !== 'OUTCOME_UNKNOWN') throw error;
      throw new WireError(errorBody('UNAVAILABLE', 'the audit entry was not confirmed; request not executed'));
    });
    try {
      return await work();
    } catch (error) {
      const { code, message } = bodyOf(error);
      const action = `${note.action}.${code === 'OUTCOME_UNKNOWN' ? 'unconfirmed' : 'failed'}`;
      void this.commit(principal, noteCommand({ ...note, action, detail: message })).catch(bodyOf);
      throw error;
    }
  }

  /** @throws WireError */
  async commit(principal: Principal, command: AuthCommand): Promise<void> {
    const { outcomes } = await this.parts.proposer
      .propose([command], this.originOf(principal))
      .catch((error: unknown) => {
        throw new WireError(bodyOf(error));
      });
    if (outcomes[0]?.type === 'refused') throw new WireError(errorBodyOfRefusal(outcomes[0]));
  }

  private admitNeeds(principal: Principal, needs: readonly Need[]): Promise<ErrorBody | null> | null {
    return this.canDecide(needs) && this.denial(principal, needs) === null ? null : this.confirm(principal, needs);
  }

  private canDecide(needs: readonly Need[]): boolean {
    const { node, reader } = this.parts;
    if (!node.hasCaughtUp) return false;
    // A lease that is unknown here may have an owner at the leader.
    return !this.isEnabled || needs.every((need) => need.permission !== 'lease' || reader.lease(need.leaseId) !== null);
  }

  private actorOf({ credential }: Principal): Actor | null {
    const { reader, clock, changes } = this.parts;
    const actor = reader.auth.isEnabled ? reader.auth.actor(credential, clock.wallTimeMs()) : null;
    if (actor !== null) changes.expect(actor.expiresAtMs);
    return actor;
  }
}

function noteCommand({ action, target, detail = '' }: Note): AuthCommand {
  const stored = (text: string): string => bytesOfText(text.slice(0, MAX_NOTE_CHARACTERS));
  return { type: 'auditNote', action, target: stored(target), detail: stored(detail) };
}
