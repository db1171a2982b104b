import { LatchkeyError } from '@latchkey/sdk';
import { SERVICE_NAMES, type ServiceName } from './application.js';
import { STRATEGIES } from './fleet.js';
import { drawIntent, importOf } from './intents.js';
import { isAffected } from './oracle.js';
import { changesOf, describeWrites, LEAVES, NAMESPACES, type Namespace } from './settings.js';
import { check } from './violation.js';
import { World } from './world.js';
import { BACKGROUND_BAKE_MS, breaksSchema, drawAuthor, SCHEMAS, write } from './write-step.js';

const STEP_COUNT = 30;

type Step = (world: World, namespace: Namespace) => Promise<void>;

const drawnWrite: Step = (world, namespace) => write(world, namespace, drawIntent);
const WHILE_IDLE = [
  ...Array<Step>(14).fill(drawnWrite),
  reimport,
  reimport,
  toggleSchema,
  deploy,
  deploy,
  revokeReader,
];
const WHILE_ROLLING_OUT = [
  drawnWrite,
  drawnWrite,
  drawnWrite,
  reimport,
  deploy,
  deploy,
  deploy,
  disturb,
  finish,
  finish,
];

/** Runs the sequence of one seed. @throws with the steps so far, if a rule is broken */
export async function runSequence(seed: number, counts: Map<string, number>): Promise<void> {
  const world = new World(seed, counts);
  world.fleet.onStart = (codes) => world.running?.meet(codes);
  try {
    await world.cluster.run(async () => {
      for (const name of SERVICE_NAMES) if (world.random.chance(0.75)) await launch(world, name);
      for (let left = STEP_COUNT; left > 0; left -= 1) await step(world);
      await finish(world);
      world.markers.check('the audit log', {}, await world.cluster.audit());
    });
  } catch (cause) {
    const steps = world.log.join('\n');
    throw new Error(`PROMISE_FIRST_SEED=${seed} PROMISE_SEEDS=1\n${steps}\n=> ${String(cause)}`, { cause });
  }
}

async function step(world: World): Promise<void> {
  const { random, cluster } = world;
  const namespace = random.pick([...NAMESPACES, world.running?.change.namespace ?? random.pick(NAMESPACES)]);
  await random.pick(world.running === null ? WHILE_IDLE : WHILE_ROLLING_OUT)(world, namespace);
  await cluster.settle();
  const { running } = world;
  running?.reassess(world.fleet.readers);
  // The model does not follow a promotion in the middle of another step.
  if (running !== null && ((await running.hasEnded()) || cluster.nowMs - running.startedAtMs > BACKGROUND_BAKE_MS / 2))
    await running.finish();
  await world.expectStored(world.store);
  world.checkPromise();
  const onlooker = await world.caller(random.pick(['developer', 'platform', 'team', 'ci']));
  await onlooker.lookAround(cluster, random.pick(LEAVES));
}

async function finish(world: World): Promise<void> {
  await world.running?.finish();
}

/** Exports a namespace and imports the file, which must change nothing. Later imports may use it too. */
async function reimport(world: World, namespace: Namespace): Promise<void> {
  const author = await drawAuthor(world, namespace);
  const file = await author.told(author.latchkey.config(namespace).export());
  if (file instanceof LatchkeyError && file.code === 'NOT_FOUND' && world.store[namespace].size === 0) return;
  if (file instanceof LatchkeyError) throw file;
  world.files.push(file);
  world.count('export');
  const intent = importOf(world.intentContext(namespace), file, world.random.pick(['import', 'prune']));
  const changed = changesOf(world.store[namespace], intent.writes);
  check(changed.size === 0, 'wrongStore', `importing the export ${file} would write ${describeWrites(changed)}`);
  await write(world, namespace, () => intent);
}

async function toggleSchema(world: World, namespace: Namespace): Promise<void> {
  const [prefix, schema] = world.random.pick(Object.entries(SCHEMAS));
  const prefixes = world.schemas[namespace];
  const removes = prefixes.has(prefix);
  world.log.push(`operator in ${namespace}: ${removes ? 'remove' : 'set'} the schema of ${prefix}`);
  const operator = await world.caller('operator');
  const result = await operator.told(operator.latchkey.config(namespace).setSchema(prefix, removes ? null : schema));
  const isBroken = [...world.store[namespace]].some(([key, { value }]) => breaksSchema(prefix, key, value));
  check(result instanceof LatchkeyError === isBroken, 'wrongStore', 'the schema and the settings disagree');
  if (isBroken) return void world.log.push('  refused');
  world.count('schema');
  if (!prefixes.delete(prefix)) prefixes.add(prefix);
  if (world.running?.change.namespace === namespace) world.running.isEndangered = true;
}

async function launch(world: World, name: ServiceName): Promise<void> {
  const count = world.random.integer(1, 3);
  world.log.push(`start ${count} of ${world.fleet.describe(name)}`);
  await world.fleet.launch(name, count, world.store);
}

async function deploy(world: World): Promise<void> {
  const { random, fleet, running } = world;
  const affected = fleet.readers.filter((reader) => running !== null && isAffected(reader, running.change));
  const name = random.pick([...SERVICE_NAMES, ...affected.map(({ service }) => service)]);
  if (running !== null) running.isOutdated = true;
  // Replacements that shut down too may be the fault of the change.
  if (running?.deployed.has(name) === true) running.isEndangered = true;
  running?.deployed.add(name);
  if (!fleet.isRunning(name)) return launch(world, name);
  const how = { strategy: random.pick(STRATEGIES), isNewCode: random.chance(running === null ? 0.4 : 0.9) };
  world.log.push(`deploy ${name}, ${how.strategy}${how.isNewCode ? ', with the other release' : ''}`);
  world.count(how.strategy, ...(how.isNewCode ? ['newCode'] : []));
  if (await fleet.deploy(name, how, world.store)) return;
  world.log.push('  halted: the new process cannot start');
  if (running !== null) running.isEndangered = true;
}

async function revokeReader(world: World): Promise<void> {
  const { random, fleet, running } = world;
  const [name, what] = [random.pick(SERVICE_NAMES), random.pick(['token', 'role'] as const)];
  if (!fleet.isRunning(name)) return;
  world.log.push(`revoke the ${what} of ${name}`);
  world.count('readerRevoked');
  await fleet.revoke(name, what);
  if (running !== null) running.isEndangered = running.isOutdated = true;
}

/** Takes away something that the running roll-out relies on. */
async function disturb(world: World, namespace: Namespace): Promise<void> {
  const { random, running } = world;
  if (running === null || running.isAuthorRevoked || random.chance(0.4))
    return random.pick([revokeReader, toggleSchema])(world, namespace);
  const what = random.pick(['token', 'role'] as const);
  world.log.push(`revoke the ${what} of the author of roll-out ${running.id}`);
  await world.revoke(running.attempt.author, what);
  running.isAuthorRevoked = true;
  running.veto ??= 'its author was revoked';
}
