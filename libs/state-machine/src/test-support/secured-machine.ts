import type { IssueCommand, LoginCommand, RoleCommand, StoredGrant } from '../auth/command-types.js';
import type { Command, CommandOrigin } from '../commands.js';
import { lease } from './commands.js';
import { TestMachine } from './test-machine.js';

export const issue = (name: string, terms: Partial<IssueCommand> = {}): Command => ({
  type: 'authIssue',
  reason: 'create',
  credential: `t:${name}`,
  identity: name,
  roles: [name],
  ttlMs: 0,
  node: '',
  force: false,
  ...terms,
});
export const login = (name: string, terms: Partial<LoginCommand> = {}): Command => ({
  type: 'authLogin',
  isExtension: false,
  credential: `t:${name}`,
  identity: 'ci:job',
  issuer: 'issuer',
  roles: ['a'],
  ttlMs: 1_000,
  ...terms,
});
export const revokeToken = (name: string, force = false): Command => ({
  type: 'authRevoke',
  credential: `t:${name}`,
  force,
});
export const role = (step: RoleCommand['step'], name: string, grants: readonly StoredGrant[] = []): Command => ({
  type: 'authRole',
  step,
  name,
  grants,
  force: false,
});
export const grantsOn = (name: string): StoredGrant[] => [
  { permission: 'write', resource: 'key', name },
  { permission: 'read', resource: 'key', name },
  { permission: 'write', resource: 'config', name },
  { permission: 'lock', resource: 'lock', name },
];
export const session = (sequence: number, acknowledgedThrough = 0): CommandOrigin => ({
  type: 'session',
  leaseId: lease(1),
  acknowledgedThrough,
  sequences: [sequence],
});
export const KEYED: CommandOrigin = { type: 'idempotencyKey', idempotencyKey: 'k'.repeat(128) };

/** Has the identities `admin`, `a` and `b`; the latter two may use what is named after them. */
export class Cluster extends TestMachine {
  enable(): this {
    for (const name of ['a', 'b']) this.run(role('create', name, grantsOn(name)), issue(name));
    this.run(issue('admin', { reason: 'enable' }));
    return this;
  }

  /** The refusal code, or `ok`. */
  as(token: string, command: Command, origin: CommandOrigin = { type: 'none' }): string {
    const [outcome] = this.apply({ ...origin, credential: `t:${token}` }, [command]).outcomes;
    return outcome?.type === 'refused' ? outcome.code : 'ok';
  }

  get position(): { index: number; term: number } {
    return { index: this.state.lastApplied, term: this.term };
  }
}
