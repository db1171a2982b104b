import type { Latchkey, LiveConfig } from '@latchkey/sdk';
import type { Random } from '../../../simulator/world/random.js';
import { accepts, liveOptionsOf, type Code, type ServiceName } from './application.js';
import type { Cluster, Credential, Rights } from './cluster.js';
import { canonical, NAMESPACES, withValue, type Namespace, type Store, isWithin } from './settings.js';
import { check } from './violation.js';

const RIGHTS: Record<ServiceName, Rights> = {
  orders: { read: NAMESPACES, reveal: NAMESPACES },
  edge: { read: NAMESPACES, reveal: [] },
  billing: { read: ['base'], reveal: [] },
};
export const STRATEGIES = ['start-first', 'stop-first'] as const;

const PATHS = ['limits', 'limits', 'limits', 'db', 'db', 'flags/checkout', 'flags', ''];
const LAYERS: readonly (readonly Namespace[])[] = [NAMESPACES, NAMESPACES, ['payments'], ['base']];
const RESTART_MS = 100;

/** One live object of one process. Its values are at its path in a tree of the whole namespace. */
export type Reader = Code & {
  readonly name: string;
  readonly live: LiveConfig<object>;
  readonly value: () => unknown;
  readonly applied: () => unknown;
};

type Instance = { readonly latchkey: Latchkey; readonly readers: readonly Reader[] };
type Service = {
  readonly name: ServiceName;
  codes: readonly Code[];
  instances: Instance[];
  credential: Credential | null;
};
type Deploy = { readonly strategy: (typeof STRATEGIES)[number]; readonly isNewCode: boolean };

/** The processes of three services, each a real SDK client with one or two live objects. */
export class Fleet {
  /** Called before a process starts. */
  onStart: (codes: readonly Code[]) => void = () => undefined;
  private readonly services: Record<ServiceName, Service>;
  private serial = 0;

  constructor(
    private readonly cluster: Cluster,
    private readonly random: Random,
  ) {
    const draw = (name: ServiceName): Service => {
      const codes = [drawCode(random, name, random.pick(PATHS))];
      if (random.chance(0.6)) codes.push(drawCode(random, name, random.pick(['db', random.pick(PATHS)])));
      return { name, codes, instances: [], credential: null };
    };
    this.services = { orders: draw('orders'), edge: draw('edge'), billing: draw('billing') };
  }

  get registered(): readonly Reader[] {
    return Object.values(this.services).flatMap(({ instances }) => instances.flatMap(({ readers }) => readers));
  }

  /** Without those of a revoked service, whose processes keep running. */
  get readers(): readonly Reader[] {
    return Object.values(this.services).flatMap(({ credential, instances }) =>
      credential === null ? [] : instances.flatMap(({ readers }) => readers),
    );
  }

  isRunning(name: ServiceName): boolean {
    return this.readers.some(({ service }) => service === name);
  }

  describe(name: ServiceName): string {
    const describeCode = ({ namespaces, path, validator, release, reveal }: Code): string =>
      `${namespaces.join('+')}/${path} (${validator}, release ${release}${reveal ? ', reveal' : ''})`;
    return `${name}, which reads ${this.services[name].codes.map(describeCode).join(' and ')}`;
  }

  /** Starts a service that is not running, with a new token. */
  async launch(name: ServiceName, count: number, store: Store): Promise<void> {
    const service = this.services[name];
    for (const { latchkey } of service.instances.splice(0)) await latchkey.close();
    service.credential = await this.cluster.issue(`${name}${(this.serial += 1)}`, RIGHTS[name]);
    for (let left = count; left > 0; left -= 1) await this.start(service, store);
  }

  /** Replaces one process at a time. Returns false if it has halted, because the stored settings keep a new one from starting. */
  async deploy(name: ServiceName, { strategy, isNewCode }: Deploy, store: Store): Promise<boolean> {
    const service = this.services[name];
    if (isNewCode) service.codes = service.codes.map((code) => ({ ...code, release: code.release === 1 ? 2 : 1 }));
    for (const old of this.random.shuffled(service.instances)) {
      if (strategy === 'start-first' && !(await this.start(service, store))) return false;
      service.instances = service.instances.filter((each) => each !== old);
      await old.latchkey.close();
      await this.cluster.sleep(RESTART_MS);
      if (strategy === 'stop-first' && !(await this.start(service, store))) return false;
    }
    return true;
  }

  async revoke(name: ServiceName, what: 'token' | 'role'): Promise<void> {
    const service = this.services[name];
    if (service.credential !== null) await this.cluster.revoke(service.credential, what);
    service.credential = null;
  }

  private async start(service: Service, store: Store): Promise<boolean> {
    const { codes, credential } = service;
    if (credential === null) throw new Error('a revoked service must be launched again');
    this.onStart(codes);
    const pid = (this.serial += 1);
    const name = `${service.name}-${pid}`;
    const latchkey = await this.cluster.connect(service.name, credential, pid);
    const readers: Reader[] = [];
    const others = (): string => readers.map(({ live }) => canonical(live.value)).join();
    for (const code of codes) {
      const reader = await openReader(latchkey, { ...code, name }, others).catch((error: unknown) => String(error));
      const outcome = typeof reader === 'string' ? `fails with ${reader}` : 'succeeds';
      check(accepts(code, store) === (typeof reader !== 'string'), 'wrongValue', `the start of ${name} ${outcome}`);
      if (typeof reader === 'string') break;
      readers.push(reader);
    }
    const isReady = readers.length === codes.length;
    if (isReady) service.instances.push({ latchkey, readers });
    else await latchkey.close();
    await this.cluster.sleep(RESTART_MS);
    return isReady;
  }
}

function drawCode(random: Random, service: ServiceName, wanted: string): Code {
  // Only orders may reveal the secrets below `db`, and every reader here uses all of its path.
  const path = service !== 'orders' && isWithin('db', wanted) ? 'flags' : wanted;
  return {
    service,
    path,
    namespaces: service === 'billing' ? ['base'] : random.pick(LAYERS),
    reveal: service === 'orders' && (isWithin('db', path) || random.chance(0.5)),
    release: 1,
    validator: path === 'limits' && random.chance(0.5) ? 'class' : random.pick(['zod', 'zod', 'zod', 'none']),
  };
}

async function openReader(latchkey: Latchkey, code: Code & { name: string }, others: () => string): Promise<Reader> {
  const { namespaces, path } = code;
  const source = namespaces.length > 1 ? latchkey.layers(namespaces) : latchkey.config(namespaces.join());
  let applied: unknown;
  const options = liveOptionsOf(code, others, (root) => (applied = root));
  const live = await source.live<object>(path, options);
  live.on('error', () => undefined);
  return { ...code, live, value: () => withValue({}, path, live.value), applied: () => applied };
}
