// A team that keeps two layers in a folder, edits them by hand, and whose jobs fail, are cancelled and overlap.
import type { Latchkey } from '@latchkey/sdk';
import { z } from 'zod';
import { CliError } from '../../../../apps/cli/src/cli-error.js';
import { showFolderPlan, syncFolder } from '../../../../apps/cli/src/sync/sync-folder.js';
import type { SyncJob } from '../../../../apps/cli/src/sync/plan/sync-job.js';
import { SyncLock } from '../../../../apps/cli/src/sync/sync-lock.js';
import { Random } from '../../../simulator/world/random.js';
import { recordOutput } from '../../../support/cli.js';
import { Cluster, type Credential } from './cluster.js';
import { NAMESPACES } from './settings.js';
import { check } from './violation.js';

/** Unlike names, so that none looks like a misspelling of another. */
const NAMES = ['alpha', 'omega', 'width'];
const PATHS = NAMESPACES.flatMap((namespace) => NAMES.map((name) => `${namespace}/${name}`));
const [REJECTED, UNHEALTHY] = [-1, -2];
const BAKE_MS = 3_000;
const STEP_COUNT = 25;

/** Values by `namespace/key`. */
type Settings = ReadonlyMap<string, number>;
type Job = { readonly ended: Promise<{ code: number | null; text: string }>; readonly cancel: () => void };

const show = (settings: Settings): string => PATHS.map((path) => `${path}=${settings.get(path) ?? '-'}`).join(' ');
const viewOf = (settings: Settings, name: string): number | undefined =>
  settings.get(`payments/${name}`) ?? settings.get(`base/${name}`);

function withValue(settings: Settings, path: string, value: number | undefined): Settings {
  const changed = new Map(settings);
  if (value === undefined) changed.delete(path);
  else changed.set(path, value);
  return changed;
}

export class SyncModel {
  readonly log: string[] = [];
  private readonly random: Random;
  private readonly cluster: Cluster;
  private readonly commits: Settings[] = [new Map()];
  /** What the files said of each key when a sync last wrote or adopted it. */
  private base: Settings = new Map();
  private stored: Settings = new Map();
  private readonly applied: Record<string, number | undefined>[] = [];
  private valueCount = 0;
  private person!: Latchkey;
  private reviewer!: Latchkey;
  private deploy!: Credential;

  constructor(
    seed: number,
    private readonly counts: Map<string, number>,
  ) {
    this.random = new Random(seed, 'sync');
    this.cluster = new Cluster(new Random(seed, 'cluster'));
  }

  run(): Promise<void> {
    return this.cluster.run(async () => {
      await this.start();
      const steps = [this.merge, this.merge, this.editByHand, this.cancelJob, this.overlapJobs];
      for (let count = 0; count < STEP_COUNT; count += 1) await this.random.pick(steps).call(this);
    });
  }

  private async start(): Promise<void> {
    const { cluster } = this;
    const both = { read: NAMESPACES, write: NAMESPACES };
    this.deploy = await cluster.issue('deploy', both);
    this.person = await cluster.connect('person', await cluster.issue('person', both));
    this.reviewer = await cluster.connect('review', await cluster.issue('review', { plan: NAMESPACES }));
    const service = await cluster.connect('orders', await cluster.issue('orders', { read: NAMESPACES }));
    const live = await service.layers(NAMESPACES).live('', {
      validate: z.record(z.string(), z.number()).refine((value) => !Object.values(value).includes(REJECTED)),
      apply: (value) => void this.applied.push(value),
      health: () => !Object.values(this.applied.at(-1) ?? {}).includes(UNHEALTHY),
    });
    live.on('error', () => undefined);
  }

  private get files(): Settings {
    return this.commits.at(-1) ?? new Map();
  }

  private count(event: string): void {
    this.counts.set(event, (this.counts.get(event) ?? 0) + 1);
  }

  private commit(): Settings {
    const { random } = this;
    // A bad value is taken out by the next commit, so that the pipeline does not stay red.
    let files: Settings = new Map([...this.files].filter(([, value]) => value > 0));
    for (let count = random.integer(0, 3); count > 0; count -= 1) {
      const path = random.pick(PATHS);
      const twin = PATHS.find((each) => each !== path && each.endsWith(path.split('/')[1] ?? '')) ?? path;
      const fresh = (this.valueCount += 1);
      const [value] = random.shuffled([fresh, fresh, undefined, this.stored.get(path), this.commits.at(-2)?.get(path)]);
      if (random.chance(0.2)) files = withValue(withValue(files, twin, files.get(path)), path, undefined);
      else files = withValue(files, path, value);
    }
    files = new Map([...files].filter(([, value]) => value > 0));
    const bad = random.pick([REJECTED, UNHEALTHY]);
    // In the last layer, where the service sees it.
    this.commits.push(random.chance(0.2) ? withValue(files, `payments/${random.pick(NAMES)}`, bad) : files);
    this.log.push(`commit ${show(this.files)}`);
    return this.files;
  }

  private jobOf(latchkey: Latchkey, files: Settings, { overwrites = false, bakes = true } = {}): SyncJob {
    const fileOf = (namespace: string) => {
      const own = [...files].filter(([path]) => path.startsWith(namespace));
      const text = [...own.map(([path, value]) => `${path.split('/')[1]}: ${value}`), `own-${namespace}: 1`].join('\n');
      return { namespace, fileName: `${namespace}.yaml`, format: 'yaml', content: Buffer.from(text) } as const;
    };
    const overwrite = new Map(overwrites ? NAMESPACES.map((namespace) => [namespace, true] as const) : []);
    const rollout = bakes ? { stages: [1], bakeMs: BAKE_MS } : { stages: [] };
    return {
      latchkey,
      files: NAMESPACES.map(fileOf),
      ignored: [],
      overwrite,
      allowEmpty: false,
      allowSteps: true,
      context: {},
      rollout,
      isPlain: false,
    };
  }

  private async startJob(files: Settings, options = {}): Promise<Job> {
    const lock = new SyncLock(NAMESPACES);
    const client = await this.cluster.connect('cli', this.deploy, 0, lock.labels);
    const stop = new AbortController();
    const exitCode = (): number | null => (stop.signal.aborted ? 130 : null);
    const interrupt = { signal: stop.signal, exitCode, stopListening: () => undefined };
    const sleep = (durationMs: number): Promise<void> => this.cluster.sleep(durationMs);
    const ended = recordOutput((output) =>
      syncFolder(this.jobOf(client, files, options), { json: true, output, interrupt }, { lock, sleep }),
    )
      .then(({ code, stdout }) => ({ code, text: stdout }))
      .catch((error: unknown) =>
        error instanceof CliError ? { code: error.exitCode, text: error.message } : Promise.reject(error),
      )
      .then((outcome) => client.close().then(() => outcome));
    return { ended, cancel: () => stop.abort() };
  }

  /** The rules, stated without the product's code. Null if a sync must refuse. */
  private expected(files: Settings, overwrites: boolean): Settings | null {
    let result = this.stored;
    for (const path of PATHS) {
      const [file, stored, base] = [files.get(path), this.stored.get(path), this.base.get(path)];
      if (file === stored || (file === undefined && base === undefined)) continue;
      if (stored === base || overwrites) result = withValue(result, path, file);
      else if (file !== base) return null;
      else this.count('kept');
    }
    for (const name of overwrites ? [] : NAMES) {
      const edited = result.get(`base/${name}`);
      if (edited === files.get(`base/${name}`) || viewOf(this.stored, name) !== edited) continue;
      // A later layer would hide a hand edit that the service sees.
      if (viewOf(result, name) !== edited) return null;
    }
    return result;
  }

  /** Waits until no roll-out runs, and reads the settings. */
  private async read(): Promise<Settings> {
    while ((await this.person.rollouts()).some(({ phase }) => phase !== 'promoted' && phase !== 'aborted'))
      await this.cluster.sleep(500);
    await this.cluster.settle();
    const lists = await Promise.all(NAMESPACES.map((namespace) => this.person.config(namespace).getAll<number>()));
    const all = lists.flatMap((list, at) => list.map(({ key, value }) => [`${NAMESPACES[at]}/${key}`, value] as const));
    return new Map(all.filter(([path]) => PATHS.includes(path)));
  }

  /** After a job that passed its checks, each key has its old value or the expected one, and its base is what it shares with the file. */
  private async afterStartedJob(files: Settings, expected: Settings, isComplete: boolean): Promise<void> {
    const stored = await this.read();
    for (const path of PATHS) {
      const allowed = [expected.get(path), ...(isComplete ? [] : [this.stored.get(path)])];
      check(allowed.includes(stored.get(path)), 'wrongStore', `${show(stored)}, not ${show(expected)}`);
      if (stored.get(path) === files.get(path)) this.base = withValue(this.base, path, files.get(path));
    }
    this.stored = stored;
  }

  private async merge(): Promise<void> {
    const files = this.random.chance(0.85) ? this.commit() : this.files;
    const overwrites = this.random.chance(0.3);
    const [before, expected] = [this.stored, this.expected(files, overwrites)];
    const format = { json: true };
    const plan = await recordOutput((output) =>
      showFolderPlan(this.jobOf(this.reviewer, files, { overwrites }), 'settings', format, output),
    );
    this.applied.length = 0;
    const { code, text } = await (await this.startJob(files, { overwrites })).ended;
    this.log.push(`sync${overwrites ? ' --overwrite' : ''}: ${code}`);
    const isRefused = expected === null || [...expected.values()].includes(REJECTED);
    check(plan.code === (isRefused ? 10 : 0), 'wrongPlan', `the plan exits with ${plan.code}: ${plan.stdout}`);
    if (isRefused) {
      this.count(expected === null ? 'conflict' : 'rejected');
      return check(code === 10 && show(await this.read()) === show(before), 'wrongStore', `a refused sync: ${text}`);
    }
    const fails = [...expected.values()].includes(UNHEALTHY);
    check(code === (fails ? 10 : 0), 'wrongPlan', `the sync exits with ${code}: ${text}`);
    await this.afterStartedJob(files, expected, !fails);
    this.count(fails ? 'failed' : show(before) === show(expected) ? 'unchanged' : 'synced');
    let planned = before;
    for (const { namespace, changes } of JSON.parse(plan.stdout).files)
      for (const { key, after } of changes) planned = withValue(planned, `${namespace}/${key}`, after);
    check(show(planned) === show(expected), 'wrongPlan', `the plan gives ${show(planned)}, not ${show(expected)}`);
    for (const value of this.applied)
      for (const name of NAMES) {
        const isKnown = [viewOf(before, name), viewOf(expected, name)].includes(value[name]);
        check(isKnown, 'wrongValue', `the service saw ${name}=${value[name]} in between`);
      }
  }

  private async editByHand(): Promise<void> {
    const path = this.random.pick(PATHS);
    const [namespace = '', key = ''] = path.split('/');
    const value = this.random.chance(0.3) ? undefined : (this.valueCount += 1);
    const config = this.person.config(namespace);
    await (value === undefined ? config.delete(key, { force: true }) : config.set(key, value, { force: true }));
    this.log.push(`by hand ${path}=${value}`);
    this.stored = withValue(this.stored, path, value);
    await this.cluster.settle();
  }

  /** Starts the job of a commit that it may write, and returns during its first bake. */
  private async startBaking(): Promise<{ job: Job; files: Settings; expected: Settings } | null> {
    const files = this.commit();
    const expected = this.expected(files, false);
    if (expected === null || [...expected.values()].some((value) => value < 0)) return null;
    const job = await this.startJob(files);
    await this.cluster.sleep(BAKE_MS / 2);
    return { job, files, expected };
  }

  private async cancelJob(): Promise<void> {
    const started = await this.startBaking();
    if (started === null) return;
    started.job.cancel();
    const { code } = await started.job.ended;
    this.log.push(`cancelled: ${code}`);
    if (code !== 0) this.count('cancelled');
    await this.afterStartedJob(started.files, started.expected, code === 0);
  }

  /** The later job overwrites, so that its result does not depend on how far the earlier one gets. */
  private async overlapJobs(): Promise<void> {
    const previous = this.files;
    const started = await this.startBaking();
    if (started === null) return;
    const files: Settings = new Map(
      [...(this.random.chance(0.5) ? previous : this.commit())].filter(([, value]) => value > 0),
    );
    this.commits.push(files);
    const second = await (await this.startJob(files, { overwrites: true })).ended;
    const first = await started.job.ended;
    this.log.push(`overlapping: ${first.code}, then ${second.code} for ${show(files)}`);
    check(second.code === 0, 'wrongPlan', `the later job exits with ${second.code}: ${second.text}`);
    check(first.code === 0 || first.text.includes('reverted by'), 'wrongPlan', `the earlier job: ${first.text}`);
    this.count(first.code === 0 ? 'waited' : 'reverted');
    const stored = await this.read();
    for (const path of PATHS) {
      // A key that no file had is the person's, unless the earlier job has taken it over.
      const isForeign = !files.has(path) && !this.base.has(path);
      const isOwn = started.files.has(path) && started.files.get(path) === started.expected.get(path);
      const wanted = isForeign && !isOwn ? this.stored.get(path) : files.get(path);
      check(stored.get(path) === wanted, 'wrongStore', `${path} is ${stored.get(path)}, not ${wanted}`);
    }
    [this.stored, this.base] = [stored, files];
  }
}
