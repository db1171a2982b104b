import { SdkClient } from '../clients/sdk-client.js';
import { OUTAGES, type FleetWorld } from './fleet-world.js';
import { drawProposal, NAMESPACES, PLAN_TOKEN, writesOf } from './proposal.js';

const MEAN_THINK_MS = 800;

/** Requests plans in a loop, concurrently with roll-outs and with the same kinds of poisoned candidates. */
export async function planChanges({ world, random, ledger, plans }: FleetWorld, sdk: SdkClient): Promise<void> {
  for (let count = 1; !world.areFaultsOver; count += 1) {
    await world.sleep(random.exponential(MEAN_THINK_MS));
    const core = await sdk.opened();
    if (core === null) continue;
    const proposal = drawProposal(random, random.pick(NAMESPACES), `${PLAN_TOKEN}${count}`);
    ledger.proposals.set(proposal.token, proposal);
    world.trace.note(world.nowMs, null, 'plan', { detail: `${proposal.token} ${proposal.poison}` });
    try {
      const config = SdkClient.publicApiOf(core).config(proposal.namespace);
      const plan = await config.plan(writesOf(proposal), { timeoutMs: proposal.plan.timeoutMs });
      ledger.count(plan.accepted ? 'planAccepted' : 'planRejected');
      plans.answered(proposal, plan.instances);
    } catch (error) {
      sdk.expect(error, [...OUTAGES, 'TOO_MANY']);
    }
  }
  await sdk.close();
}
