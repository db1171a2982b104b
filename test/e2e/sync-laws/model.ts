// Plays a sequence on a stage, and holds each of its syncs against the laws.
import { z } from 'zod';
import { FILES, isValid, LAYERS, NAMESPACES, recordOf, SERVICES, SOURCES } from './company.js';
import type { Folder, Namespace, Service, Source } from './company.js';
import { edited, filesOf } from './folder.js';
import { evidenceOf, isAdopted, viewOf, violationsOf, type Observed, type State, type Violation } from './laws.js';
import { isSame, keysOf, show, withValue, type Json, type Tree } from './settings.js';
import type { Instance, Stage } from './stage.js';
import type { Commit, HandEdit, Step } from './steps.js';

export type Failure = { readonly violation: Violation; readonly steps: readonly Step[]; readonly output: string };

const DEFAULT_TIMEOUT = 'default';
const withoutDefault = (value: Tree): Tree =>
  value['timeout'] === DEFAULT_TIMEOUT ? withValue(value, ['timeout'], undefined) : value;

/** No step touches the key that is named after the source, so no file is ever empty. */
const firstFolderOf = (source: Source, files: readonly Namespace[]): Folder =>
  recordOf(files, (file) => ({ [source]: file, ...(file === 'base' && { max: 100 }) }));

export class Model {
  private readonly synced: Record<Source, Folder> = { platform: {}, shop: {} };
  private readonly instances = new Map<Service, Instance>();
  private edits: readonly HandEdit[] = [];
  private output = '';

  /** @param events gets each kind of outcome that the run meets */
  constructor(
    private readonly stage: Stage,
    private readonly events: Set<string>,
  ) {}

  async run(steps: readonly Step[]): Promise<Failure | null> {
    await this.start();
    for (const [at, step] of steps.entries())
      for await (const violation of this.play(step)) {
        return { violation, steps: steps.slice(0, at + 1), output: this.output };
      }
    return null;
  }

  private async start(): Promise<void> {
    this.synced.platform = firstFolderOf('platform', FILES.platform);
    const { code, text } = await this.stage.sync(filesOf(this.synced.platform), { source: 'platform' });
    if (code !== 0) throw new Error(`the first sync failed: ${text}`);
    for (const service of SERVICES) {
      const validate = z
        .custom<Tree>()
        .refine((input) => isValid(service, input), 'a required setting is missing')
        .transform((input) => ('timeout' in input ? input : { ...input, timeout: DEFAULT_TIMEOUT }));
      this.instances.set(service, await this.stage.serve(service, LAYERS[service], validate));
    }
  }

  private async *play(step: Step): AsyncGenerator<Violation> {
    if (step.type === 'commit') yield* this.commit(step);
    else if ('key' in step) await this.editByHand(step);
    else if (step.type === 'purge')
      await this.stage
        .config(step.namespace)
        .purgeHistory()
        .catch((error: unknown) => {
          if (Object(error).code !== 'NOT_FOUND') throw error;
        });
    else await this.stage.config(step.namespace).setRetention({ versions: 1 });
  }

  /** A refused commit is taken back, as if its pull request had been closed. */
  private async *commit(commit: Commit): AsyncGenerator<Violation> {
    const { source, options } = commit;
    const [before, { edits }] = [await this.state(), this];
    const added = commit.edits
      .flatMap((edit) => (edit.type === 'move' ? [edit.file, edit.toFile] : edit.file))
      .filter((file) => !(file in this.synced[source]));
    const previous = { ...this.synced[source], ...firstFolderOf(source, added) };
    if (isSame(previous, {})) return;
    const folder = commit.edits.reduce((each, edit) => edited(each, edit, before.stored[edit.file]), previous);
    const there = yield* this.sync(commit, folder, before);
    if (there.sync.code !== 0 || !options.includes('revert') || added.length > 0) return;
    const { sync, after } = yield* this.sync(commit, previous, there.after);
    if (sync.code !== 0 || !isSame(edits, this.edits)) return;
    this.events.add('reverted');
    if (!isSame(after.seen, before.seen))
      yield ['2: a revert gives other values', `${show(after.seen)}, not ${show(before.seen)}`];
  }

  private async *sync({ source, options }: Commit, folder: Folder, before: State): AsyncGenerator<Violation, Observed> {
    const { stage, edits } = this;
    const [files, synced] = [filesOf(folder), { ...this.synced }];
    const flags = ['--json', ...(options.includes('overwrite') ? ['--overwrite'] : [])];
    const call = { source, isNarrow: options.includes('narrow'), flags };
    const take = (list: 'applied' | 'validated'): Observed['applied'] =>
      recordOf(SERVICES, (service) => this.instances.get(service)?.[list].splice(0).map(withoutDefault) ?? []);
    for (const list of ['applied', 'validated'] as const) take(list);
    const [plan, sync, after] = [await stage.plan(files, call), await stage.sync(files, call), await this.state()];
    const [applied, validated] = [take('applied'), take('validated')];
    const observed = { source, options, folder, synced, edits, before, after, plan, sync, applied, validated };
    this.output = sync.text;
    yield* violationsOf(observed);
    this.events.add(sync.code === 0 ? `synced by ${source}` : `refused: ${evidenceOf(observed)}`);
    if (sync.code !== 0) return observed;
    if (plan.stdout.includes('"shadowed":[{')) this.events.add('no effect');

    this.synced[source] = folder;
    this.edits = edits.filter((edit) => this.stands(edit, observed));
    if (edits.length > 0) this.events.add(this.edits.length < edits.length ? 'edit ended' : 'edit kept');
    const drift = await stage.plan(files, { ...call, flags: ['--json', '--exit-code'] });
    const isSettled = this.edits.length > 0 ? drift.code === 12 && !drift.stdout.includes('"changes":[{') : false;
    if (drift.code !== 0 && !isSettled) yield ['2: synced files differ at once', drift.text];
    return observed;
  }

  /** The laws have passed, so an edit that is no longer stored has ended for a reason. */
  private stands(edit: HandEdit, { synced, source, folder, after }: Observed): boolean {
    const { namespace, key, value } = edit;
    if (!isSame(after.stored[namespace].get(key), value)) return false;
    return value === undefined
      ? this.isInFile(edit)
      : !(isAdopted(edit, synced[source], folder) && this.isInFile(edit));
  }

  private isInFile({ namespace, key }: HandEdit): boolean {
    return SOURCES.some((source) => keysOf(this.synced[source][namespace]).has(key));
  }

  /** Skips an edit that changes nothing, that a service would reject, or that would make a secret plain. */
  private async editByHand(edit: HandEdit): Promise<void> {
    const { type, namespace, key, value, imitatesSync } = edit;
    const { stored } = await this.state();
    const keys = new Map(stored[namespace]);
    const touchesSecret = this.edits.some(
      (each) =>
        each.type === 'secret' &&
        each.namespace === namespace &&
        each.key.split('/')[0] === key.split('/')[0] &&
        (each.key !== key || type !== 'secret'),
    );
    if (isSame(keys.get(key), value) || touchesSecret) return;
    if (value === undefined) keys.delete(key);
    else keys.set(key, value);
    if (!SERVICES.every((service) => isValid(service, viewOf({ ...stored, [namespace]: keys }, service)))) return;
    const comment = imitatesSync ? `[sync ${this.stage.prefix}${namespace}.yaml] copied` : 'incident';
    await this.stage.byHand(namespace, (config) =>
      value === undefined
        ? config.delete(key, { comment, force: true })
        : config.set(key, value, { comment, force: true, ...(type === 'secret' && { secret: true }) }),
    );
    const others = this.edits.filter((each) => each.namespace !== namespace || each.key !== key);
    this.edits = value === undefined && !this.isInFile(edit) ? others : [...others, edit];
  }

  private async state(): Promise<State> {
    const seen = recordOf(SERVICES, (service) => withoutDefault(this.instances.get(service)?.value ?? {}));
    const [stored, revisions] = [recordOf(NAMESPACES, () => new Map<string, Json>()), new Map<string, number>()];
    for (const namespace of NAMESPACES)
      for (const { key, value, revision } of await this.stage.config(namespace).getAll<Json>('', { reveal: true })) {
        stored[namespace].set(key, value);
        revisions.set(`${namespace}/${key}`, revision);
      }
    return { stored, revisions, seen };
  }
}
