import type { ApplyResult, StateReader } from '@latchkey/state-machine';
import type { ClientWorld } from '../clients/sdk-client.js';
import { AtomicPromotion } from '../invariants/atomic-promotion.js';
import { CanaryReturn } from '../invariants/canary-return.js';
import { CandidateExposure } from '../invariants/candidate-exposure.js';
import { HarmlessPlans } from '../invariants/harmless-plans.js';
import { RolloutEnds } from '../invariants/rollout-ends.js';
import type { CommittedState } from '../scenarios/committed-state.js';
import { Random } from '../world/random.js';
import { FleetInstance } from './fleet-instance.js';
import { FleetOperator } from './fleet-operator.js';
import { planChanges } from './fleet-planner.js';
import type { FleetWorld, NewClient } from './fleet-world.js';
import { Identities } from './identities.js';
import { NAMESPACES, ZONES } from './proposal.js';
import { RolloutLedger } from './rollout-ledger.js';

const PLANNER = 800;
/**
 * The cluster takes canaries in the order of their lease ids, which begin with the client's number: a random block,
 * then a serial.
 */
const NUMBERS_PER_BLOCK = 10_000;
const MEAN_RESTART_MS = 400;
const MEAN_OUTAGE_MS = 1_500;
const POLL_MS = 100;
const MISHAPS = ['crash', 'close', 'pause', 'partition', 'replaceReader'] as const;

/** The workload of the profile `fleet`: instances that come and go, an operator for each namespace, and a planner. */
export class Fleet {
  readonly ledger = new RolloutLedger();
  private readonly context: FleetWorld;
  private readonly ends: RolloutEnds;
  private readonly instances = new Set<FleetInstance>();
  private startCount = 0;
  private operatorCount = 0;

  constructor(
    { world, network }: ClientWorld,
    state: CommittedState,
    private readonly newClient: NewClient,
  ) {
    const as = (invariant: string) => (message: string) => world.violate({ invariant, message });
    const { ledger } = this;
    const random = new Random(world.plan.seed, 'fleet');
    this.ends = new RolloutEnds(as('rolloutEnds'));
    this.context = {
      world,
      network,
      ledger,
      random,
      identities: new Identities({ world, network, random }),
      exposure: new CandidateExposure(as('candidateExposure'), ledger, 1 + world.clockDrift),
      promotion: new AtomicPromotion(as('atomicPromotion'), ledger, state),
      canaryReturn: new CanaryReturn(as('canaryReturn')),
      plans: new HarmlessPlans(as('harmlessPlans')),
    };
  }

  async run(isOver: () => boolean): Promise<void> {
    const { world, random } = this.context;
    for (let slot = random.integer(3, 7); slot > 0; slot -= 1) void this.supervise(isOver);
    for (const work of [...NAMESPACES.map((namespace) => this.operate(namespace)), this.plan()]) {
      this.operatorCount += 1;
      void work.then(() => (this.operatorCount -= 1));
    }
    void this.strikeUntilFaultsEnd();
    while (!isOver()) await world.sleep(POLL_MS);
    await Promise.all([...this.instances].map((instance) => instance.close()));
  }

  committed(result: ApplyResult, reader: StateReader, term: number): void {
    const { world, exposure, promotion, plans } = this.context;
    const fact = this.ledger.committed(reader, term, world.nowMs);
    plans.committed(fact, result);
    exposure.committed(fact);
    promotion.committed(fact, result);
    this.ends.committed(fact);
  }

  /** Null once every roll-out has ended, and every instance has the stored settings. */
  whatIsUnsettled(): string | null {
    const [running] = this.ledger.running;
    if (running !== undefined) return `${running.proposal.token} is still in its ${running.rollout.phase}`;
    if (this.ledger.plans.length > 0) return 'a plan is still running';
    if (this.operatorCount > 0) return 'an operator is still waiting for a response';
    return [...this.instances].map((instance) => instance.whatDiffers()).find((text) => text !== null) ?? null;
  }

  private async plan(): Promise<void> {
    const principal = await this.context.identities.planner();
    await planChanges(this.context, this.newClient('planner', PLANNER, { principal }));
  }

  /** A new operator follows one that has been revoked. */
  private async operate(namespace: string): Promise<void> {
    const { world, identities } = this.context;
    while (!world.areFaultsOver) {
      const serial = (this.startCount += 1);
      const name = `o${serial}-${namespace}`;
      const sdk = this.newClient(name, NUMBERS_PER_BLOCK + serial, {
        principal: await identities.operator(name, namespace),
      });
      await new FleetOperator(this.context, sdk, namespace).run();
    }
  }

  /** Starts a new process whenever the last has ended. */
  private async supervise(isOver: () => boolean): Promise<void> {
    const { world, random, identities } = this.context;
    const zone = random.pick(ZONES);
    const principal = await identities.instance(zone);
    while (!isOver()) {
      const serial = (this.startCount += 1);
      const sessionTtlMs = Math.min(world.plan.leaseTtlMs, random.pick([1_000, 2_000, 5_000]));
      const number = random.integer(1, 1_000) * NUMBERS_PER_BLOCK + serial;
      const sdk = this.newClient(`i${serial}`, number, { sessionTtlMs, labels: { zone }, principal });
      const instance = new FleetInstance(this.context, sdk, zone);
      this.instances.add(instance);
      void instance.run();
      while (!instance.isEnded) await world.sleep(random.exponential(MEAN_RESTART_MS));
      this.instances.delete(instance);
    }
  }

  private async strikeUntilFaultsEnd(): Promise<void> {
    const { world, random } = this.context;
    const meanCalmMs = random.pick([700, 2_000, 6_000]);
    while (!world.areFaultsOver) {
      await world.sleep(random.exponential(meanCalmMs));
      if (!world.areFaultsOver && this.instances.size > 0) this.strike(random.pick([...this.instances]));
    }
  }

  private strike(instance: FleetInstance): void {
    const { world, random } = this.context;
    const { machine, options } = instance.sdk;
    if (instance.isEnded || machine.process.paused || machine.isPartitioned) return;
    const mishap = random.pick(MISHAPS);
    const later = (run: () => void): void => void world.sleep(random.exponential(MEAN_OUTAGE_MS)).then(run);
    world.trace.note(world.nowMs, null, 'instance mishap', { detail: `${options.name} ${mishap}` });
    switch (mishap) {
      case 'crash':
        return instance.crash();
      case 'close':
        return void instance.close();
      case 'pause':
        machine.process.pause();
        return later(() => machine.process.resume());
      case 'partition':
        machine.isPartitioned = true;
        return later(() => (machine.isPartitioned = false));
      case 'replaceReader':
        return void instance.replaceReader();
    }
  }
}
