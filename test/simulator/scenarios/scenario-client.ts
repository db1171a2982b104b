import { contend, repeatAcquire } from './lock-scenarios.js';
import { compact, readHistory, readPast, readRange, readStatus } from './read-scenarios.js';
import { Interrupted, ScenarioRun, WrongResult, type Scenario, type ScenarioWorld } from './scenario-run.js';
import { WireClient } from './wire-client.js';
import { repeatWrite, transact, useLease, watchKey } from './write-scenarios.js';
import { raceSchema, raceSync, raceUndo, replaceObject, rollBackConfig } from './config-scenarios.js';
import { evictHolder, mixLockKinds } from './lock-kind-scenarios.js';
import { keepSecret } from './secret-scenarios.js';
import { revokeToken } from './auth-scenarios.js';
import { rollOut } from './rollout-scenarios.js';

/** Together they use every operation of the client wire (test/raft/simulation/operations.system.test.ts). */
const SCENARIOS: readonly Scenario[] = [
  readRange,
  readPast,
  readHistory,
  readStatus,
  compact,
  transact,
  repeatWrite,
  useLease,
  watchKey,
  contend,
  repeatAcquire,
  mixLockKinds,
  evictHolder,
  rollBackConfig,
  raceSchema,
  raceSync,
  raceUndo,
  replaceObject,
  keepSecret,
  rollOut,
];
/** Every other one revokes a token. */
const SECURE_SCENARIOS: readonly Scenario[] = SCENARIOS.flatMap((scenario) => [scenario, revokeToken]);

const MEAN_THINK_MS = 200;
/** Takeovers take seconds, so those runs are long. */
const STANDBYS_THINK_MS = 2_000;

/** Runs all scenarios again and again, in random order, each on a new connection to a random node. */
export class ScenarioClient {
  private runCount = 0;

  constructor(
    private readonly context: ScenarioWorld,
    private readonly name: string,
  ) {}

  async run(isOver: () => boolean): Promise<void> {
    const { world, random } = this.context;
    for (;;) {
      for (const scenario of random.shuffled(world.plan.profile === 'secure' ? SECURE_SCENARIOS : SCENARIOS)) {
        await world.sleep(random.exponential(world.plan.profile === 'standbys' ? STANDBYS_THINK_MS : MEAN_THINK_MS));
        if (isOver()) return;
        await this.play(scenario);
      }
    }
  }

  private async play(scenario: Scenario): Promise<void> {
    const { world, random } = this.context;
    const running = world.nodes.filter(({ isUp }) => isUp);
    if (running.length === 0) return;
    const name = `${this.name}-${(this.runCount += 1)}`;
    const node = random.pick(running);
    const wire = new WireClient(this.context, name, node.id);
    world.note(node, 'scenario', `${name} ${scenario.name}`);
    try {
      await scenario(new ScenarioRun(this.context, wire, name));
    } catch (error) {
      if (error instanceof Interrupted) return;
      if (!(error instanceof WrongResult)) throw error;
      world.violate({ invariant: `scenario/${scenario.name}`, message: `${name} at ${node.id}: ${error.message}` });
    } finally {
      wire.close();
    }
  }
}
