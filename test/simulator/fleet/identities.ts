import type { Grant } from '@latchkey/contracts';
import { principalOf, type AuthAdministration, type Principal } from '@latchkey/node-service';
import type { ClientWorld } from '../clients/sdk-client.js';
import { manage } from '../scenarios/auth-scenarios.js';
import { Interrupted } from '../scenarios/scenario-run.js';
import { WORKLOAD_PRINCIPAL } from '../world/node-settings.js';
import { NAMESPACES } from './proposal.js';

const RETRY_MS = 100;

/** Gives each client of the fleet a token with only the grants that it needs. A role is named like its identity. */
export class Identities {
  constructor(private readonly context: ClientWorld) {}

  /** The instances of a zone share an identity. */
  instance(zone: string): Promise<Principal> {
    const settings = NAMESPACES.map((name): Grant => ({ permission: 'read', resource: 'config', name }));
    return this.issue(zone, [...settings, { permission: 'read', resource: 'key', name: 'probe' }]);
  }

  operator(identity: string, name: string): Promise<Principal> {
    const settings = (['write', 'reveal'] as const).map((permission): Grant => ({
      permission,
      resource: 'config',
      name,
    }));
    return this.issue(identity, [...settings, { permission: 'lock', resource: 'lock', name: '*' }]);
  }

  planner(): Promise<Principal> {
    return this.issue(
      'planner',
      NAMESPACES.map((name) => ({ permission: 'plan', resource: 'config', name })),
    );
  }

  async revoke(identity: string): Promise<void> {
    await this.retry((auth) => auth.setRole(WORKLOAD_PRINCIPAL, identity, []));
  }

  private async issue(identity: string, grants: readonly Grant[]): Promise<Principal> {
    await this.retry((auth) => auth.setRole(WORKLOAD_PRINCIPAL, identity, grants));
    return principalOf(
      await this.retry((auth) => auth.createToken(WORKLOAD_PRINCIPAL, { identity, roles: [identity] })),
    );
  }

  private async retry<Result>(call: (auth: AuthAdministration) => Promise<Result>): Promise<Result> {
    for (;;) {
      try {
        return await manage(this.context, call);
      } catch (error) {
        if (!(error instanceof Interrupted)) throw error;
      }
      await this.context.world.sleep(RETRY_MS);
    }
  }
}
