import { LogStoreError, type ListedProcess, type ProcessEntry, type Roster, type RosterView } from '@latchkey/replica';
import { vi } from 'vitest';
import { VirtualClock } from '../../../../../test/support/virtual-clock.js';
import type { PartLogger } from '../../ports/loggers.js';
import type { CandidateNode, ElectionHost, Route } from '../election-host.js';
import { Election } from '../election.js';
import type { NodeFacts } from '../node-facts.js';

export const failure = (code: LogStoreError['code']): LogStoreError =>
  new LogStoreError(code, code, { summary: `is ${code}` });

export const named = (name: string): Pick<ProcessEntry, 'name' | 'contact' | 'build'> => ({
  name,
  contact: { addresses: [name], publicKey: name },
  build: { version: '1', maxClusterVersion: 9 },
});

/** A node whose load ends when the test says so. */
export class ScriptedNode implements CandidateNode {
  readonly calls: string[] = [];
  store: NodeFacts['store'] | null = 'sound';
  stopping: Promise<void> = Promise.resolve();
  loaded = (): void => undefined;
  failLoad = (_error: unknown): void => undefined;
  rescued: { readonly former: CandidateNode; readonly confirm: () => Promise<boolean> } | null = null;

  constructor(readonly fail: (error: unknown) => void) {}

  start(): Promise<void> {
    this.calls.push('start');
    return new Promise((loaded, failLoad) => void Object.assign(this, { loaded, failLoad }));
  }

  facts(): NodeFacts | null {
    return this.store && { store: this.store, clusterVersion: 9, keyIds: null, hasOldSessions: true };
  }

  async retire(): Promise<void> {
    this.calls.push('retire');
  }

  rescue(former: this, confirm: () => Promise<boolean>): void {
    this.calls.push('rescue');
    this.rescued = { former, confirm };
  }

  stop(): Promise<void> {
    this.calls.push('stop');
    return this.stopping;
  }
}

/** One real election, in the process `self`, whose ids are `self-1` and so on. The test plays the database and the others. */
export class ElectionWorld {
  readonly clock = new VirtualClock();
  readonly nodes: ScriptedNode[] = [];
  readonly logs: string[] = [];
  /** Without a `heartbeat` of its own, a process keeps beating. */
  others: (ProcessEntry & Partial<ListedProcess>)[] = [];
  owner: string | null = null;
  published: ProcessEntry | undefined;
  beatCount = 0;
  /** A beat reads at once, and its response takes this long. */
  responseMs = 0;
  beatError: unknown = null;
  isListed = true;
  route: Route | undefined;
  hint = (): void => undefined;
  readonly claim = vi.fn<Roster['claim']>(async (id, previous) => {
    if (this.owner === previous) this.owner = id;
  });
  readonly forget = vi.fn<Roster['forget']>();
  readonly close = vi.fn<Roster['close']>(async () => undefined);
  readonly host = {
    createNode: (_id, fail) => this.nodes[this.nodes.push(new ScriptedNode(fail)) - 1] as ScriptedNode,
    route: (route) => void (this.route = route),
    reachesTarget: vi.fn(() => true),
    hasWaitingClients: vi.fn(() => false),
    fail: vi.fn<ElectionHost['fail']>(),
  } satisfies ElectionHost;
  readonly election: Election;

  constructor() {
    const { clock, host, claim, forget, close } = this;
    clock.freeze(60_000);
    const log = (text: string, fields = {}): void => void this.logs.push([text, ...Object.values(fields)].join(' | '));
    const onChange: Roster['onChange'] = (listener) => void (this.hint = listener);
    this.election = new Election({
      self: named('self'),
      roster: { beat: (own) => this.beat(own), claim, forget, close, onChange },
      host,
      clock,
      random: { uuid: () => `self-${this.nodes.length + 1}` },
      logger: { info: log, warn: log } as PartLogger,
    });
  }

  /** The node of the latest candidacy. */
  get node(): ScriptedNode {
    return this.nodes.at(-1) as ScriptedNode;
  }

  /** Lists another process, or changes its entry. An active one gets the claim. */
  list(id: string, fields: Partial<ListedProcess> = {}): this {
    const entry = { ...named(id), id, state: 'standby', reachesActive: true, ...fields } as const;
    this.others = [...this.others.filter((other) => other.id !== id), entry];
    if (entry.state === 'active') this.owner = id;
    return this;
  }

  async started(): Promise<this> {
    this.election.start();
    await this.clock.advance(1);
    return this;
  }

  /** Ends the load, and lets the beats follow. */
  async loaded(): Promise<this> {
    this.node.loaded();
    await this.clock.advance(1);
    return this;
  }

  /** Runs one beat now, and those that it asks for. */
  async beatNow(): Promise<void> {
    this.hint();
    await this.clock.advance(1);
  }

  private async beat(own: ProcessEntry): Promise<RosterView> {
    const { owner, beatError } = this;
    if (this.published && this.published.id !== own.id) this.others.push({ ...this.published, heartbeat: null });
    this.published = own;
    const heartbeat = `${(this.beatCount += 1)}`;
    const processes = [...(this.isListed ? [own] : []), ...this.others].map((each) => ({ heartbeat, ...each }));
    if (this.responseMs > 0) await new Promise<void>((resolve) => void this.clock.setTimer(this.responseMs, resolve));
    if (beatError !== null) throw beatError;
    return { owner, unlistedHeartbeat: heartbeat, processes };
  }
}

export const standingBy = (): Promise<ElectionWorld> =>
  new ElectionWorld().list('rival', { state: 'active' }).started();
export const loading = (): Promise<ElectionWorld> => new ElectionWorld().started();
export const serving = async (): Promise<ElectionWorld> => (await loading()).loaded();
