import { Random } from '../../../simulator/world/random.js';
import { accepts, usedOf } from './application.js';
import { Caller, Markers, ROLES, type Role } from './callers.js';
import { Cluster } from './cluster.js';
import { Fleet, type Reader } from './fleet.js';
import type { IntentContext } from './intents.js';
import { checkInEffect, type Change } from './oracle.js';
import {
  canonical,
  changesOf,
  describeWrites,
  EMPTY_STORE,
  inputOf,
  NAMESPACES,
  withWrites,
  writesTo,
} from './settings.js';
import type { Namespace, Setting, Store, Value } from './settings.js';
import type { Trial } from './trial.js';
import { check } from './violation.js';

/** The cluster, its users, and what the model knows of them. */
export class World {
  readonly random: Random;
  readonly cluster: Cluster;
  readonly fleet: Fleet;
  readonly markers = new Markers();
  readonly log: string[] = [];
  readonly schemas = { base: new Set<string>(), payments: new Set<string>() };
  readonly files: string[] = [];
  store: Store = EMPTY_STORE;
  /** A roll-out that goes on during the next steps. */
  running: Trial | null = null;
  /** The last write, if it had no warning. */
  promised: Change | null = null;
  private readonly history: Record<Namespace, IntentContext['history']>;
  private readonly callers = new Map<Role | 'observer', Caller>();
  private callerCount = 0;

  /** @param counts how often each kind of step, warning and outcome has occurred */
  constructor(
    seed: number,
    private readonly counts: Map<string, number>,
  ) {
    this.random = new Random(seed, 'steps');
    this.cluster = new Cluster(new Random(seed, 'cluster'));
    this.fleet = new Fleet(this.cluster, this.random);
    const start = [{ revision: 1, settings: new Map() }];
    this.history = { base: start, payments: start };
  }

  count(...events: readonly string[]): void {
    for (const event of events) this.counts.set(event, (this.counts.get(event) ?? 0) + 1);
  }

  /** The observer may read everything, and is never revoked. */
  async caller(name: Role | 'observer'): Promise<Caller> {
    const known = this.callers.get(name);
    if (known !== undefined) return known;
    const role = name === 'observer' ? 'operator' : name;
    const credential = await this.cluster.issue(`${name}${(this.callerCount += 1)}`, ROLES[role]);
    const caller = new Caller(role, credential, await this.cluster.connect(name, credential), this.markers);
    this.callers.set(name, caller);
    return caller;
  }

  /** The role's next step is taken by a new identity. */
  async revoke({ role, credential }: Caller, what: 'token' | 'role'): Promise<void> {
    this.callers.delete(role);
    await this.cluster.revoke(credential, what);
  }

  intentContext(namespace: Namespace): IntentContext {
    const { random, markers, files } = this;
    const [settings, history] = [this.store[namespace], this.history[namespace]];
    return { random, markers, files, settings, history, schemaPrefixes: this.schemas[namespace] };
  }

  /** The settings with the candidate of the running roll-out, if the reader is its canary. */
  seenBy({ live }: Reader, store: Store): Store {
    const { running } = this;
    if (running === null || !live.rolloutIds.includes(running.id)) return store;
    return withWrites(store, running.change.namespace, running.change.changed);
  }

  /** Waits until all is quiet. The cluster must then hold these settings, and every instance that accepts them must use them. */
  async expectStored(expected: Store): Promise<void> {
    await this.cluster.settle();
    for (const namespace of NAMESPACES) {
      const { revision, settings } = await this.read(namespace);
      const [actual, wanted] = [describeWrites(settings), describeWrites(expected[namespace])];
      check(actual === wanted, 'wrongStore', `${namespace} holds\n  ${actual}\nand not\n  ${wanted}`);
      if (changesOf(settings, writesTo(this.store[namespace], settings)).size === 0) continue;
      this.history[namespace] = [...this.history[namespace], { revision, settings }];
      this.store = { ...this.store, [namespace]: settings };
    }
    for (const reader of this.fleet.readers) {
      const store = this.seenBy(reader, this.store);
      if (!accepts(reader, store)) continue;
      const wanted = canonical(usedOf(reader, inputOf(reader, store)));
      for (const actual of [reader.value(), reader.applied()].map((root) => canonical(usedOf(reader, root))))
        check(actual === wanted, 'wrongValue', `${reader.name} uses ${actual}, not ${wanted}`);
    }
  }

  /** Holds the last write without a warning to its promise. The canaries of a roll-out in the other layer are left out. */
  checkPromise(): void {
    const { promised, store, running } = this;
    if (promised === null) return;
    const isOtherLayer = running !== null && running.change.namespace !== promised.namespace;
    const readers = this.fleet.readers.filter(({ live }) => !isOtherLayer || live.rolloutIds.length === 0);
    checkInEffect(promised, readers, store);
  }

  private async read(namespace: Namespace): Promise<IntentContext['history'][number]> {
    const { latchkey } = await this.caller('observer');
    const settings = new Map<string, Setting>();
    for (const { key, value, secret } of await latchkey.config(namespace).getAll<Value>('', { reveal: true })) {
      const sealed = secret ? (await latchkey.kv.get(`config/${namespace}/${key}`))?.text() : undefined;
      settings.set(key, sealed === undefined ? { value, secret: false } : { value, secret: true, sealed });
    }
    return { revision: this.cluster.service.node.state.reader.revision, settings };
  }
}
