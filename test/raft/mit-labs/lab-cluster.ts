import type { LogEntry, NodeId, RaftConfig } from '@latchkey/raft';
import { ReplicaError } from '@latchkey/replica';
import { seededRandom } from '../../../libs/raft/src/random-source.js';
import { textCommand } from '../../../libs/replica/src/test-support/recording-state-machine.js';
import { ReplicaCluster, type TestNode } from '../../../libs/replica/src/test-support/replica-cluster.js';
import { AppliedLog } from './applied-log.js';
import {
  AGREEMENT_LIMIT_MS,
  AGREEMENT_TRY_MS,
  ELECTION_TIMEOUT_MS,
  HEARTBEAT_MS,
  LAB_ELECTION_TIMEOUT_MS,
  LEADER_LIMIT_MS,
  TEST_LIMIT_MS,
} from './lab-constants.js';
import { LabNetwork } from './lab-network.js';
import { LabStateMachine } from './lab-state-machine.js';

/** A command that a leader has taken: it may be committed, or not, and never twice. */
export type Started = { readonly term: number; readonly text: string };

export type LabClusterOptions = {
  readonly size: number;
  readonly isReliable: boolean;
  readonly checkpointEvery: number | null;
  readonly seed: number;
};

const POLL_MS = 5;
const WRITE_MS = 1;
const RAFT: Partial<RaftConfig> = {
  heartbeatIntervalMs: HEARTBEAT_MS,
  electionTimeoutMs: ELECTION_TIMEOUT_MS,
  fastElectionRetryMs: 30,
};

/**
 * The lab's test API over a `ReplicaCluster`. Servers are numbered from 0. A story fails at its next step if a server fails,
 * servers apply different commands at one place, a term has two leaders, or a refused command is committed.
 */
export class LabCluster {
  readonly network: LabNetwork;
  private readonly log = new AppliedLog((problem) => this.problems.push(problem));
  private readonly cluster: ReplicaCluster;
  private readonly servers: readonly TestNode[];
  private readonly random: () => number;
  private readonly leaders = new Map<number, NodeId>();
  private readonly refused = new Set<string>();
  private readonly problems: string[] = [];
  private lastSerial = 0;

  constructor({ size, isReliable, checkpointEvery, seed }: LabClusterOptions) {
    // As in the lab, the log keeps no entry that the snapshot covers.
    const checkpoints = checkpointEvery === null ? null : { everyEntries: checkpointEvery, trailingEntries: 0 };
    this.cluster = new ReplicaCluster(size, checkpoints, false, {
      raft: RAFT,
      seed,
      writeMs: () => WRITE_MS,
      newMachine: (id) =>
        new LabStateMachine(
          (place, command) => this.log.applied(id, place, command),
          (problem) => this.problems.push(`server ${id}: ${problem}`),
        ),
      onLeader: (id, term) => this.leads(id, term),
    });
    this.servers = this.cluster.nodes;
    this.random = seededRandom(seed, 'story');
    this.network = new LabNetwork(this.cluster.network, seededRandom(seed, 'network'));
    this.network.isUnreliable = !isReliable;
  }

  get size(): number {
    return this.servers.length;
  }

  /** Snapshots that servers received from a leader. */
  get snapshotsInstalled(): number {
    return this.servers.flatMap(({ events }) => events).filter((event) => event.startsWith('snapshot at')).length;
  }

  /** Who is not heard of for so long counts as away. */
  get silenceMs(): number {
    return ELECTION_TIMEOUT_MS + HEARTBEAT_MS;
  }

  /** Starts the servers, and advances time until `story` ends. @throws if it exceeds the lab's limit for a test */
  async run(story: () => Promise<void>): Promise<void> {
    await Promise.all(this.servers.map((server) => server.start()));
    let hasEnded = false;
    const told = story().finally(() => {
      hasEnded = true;
    });
    await Promise.all([told, this.cluster.clock.until(() => hasEnded, TEST_LIMIT_MS)]);
    this.throwIfWrong();
  }

  /** A whole number below `limit`. */
  randomBelow(limit: number): number {
    return Math.floor(this.random() * limit);
  }

  randomText(length: number): string {
    return Array.from({ length }, () => String.fromCodePoint(FIRST_LETTER + this.randomBelow(LETTERS))).join('');
  }

  /** The server `distance` after `server`, around. */
  after(server: number, distance = 1): number {
    return (server + distance) % this.size;
  }

  get everyone(): readonly number[] {
    return this.servers.map((_, number) => number);
  }

  isUp(server: number): boolean {
    return !this.at(server).hasCrashed;
  }

  isConnected(server: number): boolean {
    return !this.network.disconnected.has(this.at(server).id);
  }

  /** Time goes by. @throws when something was wrong meanwhile */
  async pass(ms: number): Promise<void> {
    await new Promise<void>((resolve) => this.cluster.clock.setTimer(ms, resolve));
    this.throwIfWrong();
  }

  /** @returns whether `condition` came true within `limitMs` */
  async within(limitMs: number, condition: () => boolean): Promise<boolean> {
    const deadlineMs = this.cluster.clock.nowMs() + limitMs;
    for (;;) {
      this.throwIfWrong();
      if (condition()) return true;
      if (this.cluster.clock.nowMs() >= deadlineMs) return false;
      await this.pass(POLL_MS);
    }
  }

  /** Of the connected servers, who leads in the highest term. @throws when nobody does within the lab's limit */
  async checkOneLeader(): Promise<number> {
    await this.must('a leader', LEADER_LIMIT_MS, () => this.leader() !== null);
    const leader = this.leader();
    if (leader === null) throw new Error('the leader is gone in the same moment');
    return leader;
  }

  checkNoLeader(): void {
    this.throwIfWrong();
    const leader = this.leader();
    if (leader !== null) throw new Error(`server ${leader} leads, but it cannot have a majority`);
  }

  /** The term in which all connected servers are. @throws when they are not in one before another leader could be elected */
  async checkTerms(): Promise<number> {
    const terms = () => new Set(this.connectedServers().map((number) => this.termOf(number)));
    await this.must('one term', ELECTION_TIMEOUT_MS, () => terms().size === 1);
    return [...terms()][0] ?? 0;
  }

  termOf(server: number): number {
    return this.replicaOf(server)?.status().currentTerm ?? 0;
  }

  isLeader(server: number): boolean {
    return this.replicaOf(server)?.status().role === 'leader';
  }

  /** How many servers have applied the command at `place`; see `AppliedLog`. */
  nCommitted(place: number): number {
    return this.servers.filter((server) => server.machine.commands.length >= place).length;
  }

  /** Where `started` was applied, once `servers` have it; else null. */
  placeAppliedBy(started: Started, servers: number): number | null {
    const place = this.log.placeOf(started.text);
    return place !== null && this.nCommitted(place) >= servers ? place : null;
  }

  /** What `server` has applied, in order. */
  appliedBy(server: number): readonly string[] {
    return this.at(server).machine.texts;
  }

  /** The lab's `Start`: gives a command to one server. Null when that does not lead. */
  start(server: number, command: string): Started | null {
    const replica = this.replicaOf(server);
    const status = replica?.status();
    if (replica === null || status?.role !== 'leader') return null;
    this.lastSerial += 1;
    const text = `${this.lastSerial} ${command}`;
    const isAlive = () => this.replicaOf(server) === replica;
    replica.propose(textCommand(text)).catch((error: unknown) => {
      if (isAlive() && isNothingDone(error)) this.refused.add(text);
    });
    return { term: status.currentTerm, text };
  }

  /**
   * The lab's `one`: has `expectedServers` apply `command`, at whatever leader, trying again if `retry`.
   * @returns its place among all commands
   * @throws when they have not within the lab's limits
   */
  async one(command: string, expectedServers: number, retry: boolean): Promise<number> {
    const deadlineMs = this.cluster.clock.nowMs() + AGREEMENT_LIMIT_MS;
    while (this.cluster.clock.nowMs() < deadlineMs) {
      const started = this.startAnywhere(command);
      if (started === null) {
        await this.pass(POLL_MS);
        continue;
      }
      await this.within(AGREEMENT_TRY_MS, () => this.placeAppliedBy(started, expectedServers) !== null);
      const place = this.placeAppliedBy(started, expectedServers);
      if (place !== null) return place;
      if (!retry) break;
    }
    throw new Error(`no agreement on "${command.slice(0, SHOWN_CHARACTERS)}" by ${expectedServers}; ${this.shown()}`);
  }

  /**
   * The lab's `wait`: until `servers` have applied it.
   * @returns its place; null when that takes too long, or a term after the one it was started in has begun
   */
  async wait(started: Started, servers: number): Promise<number | null> {
    const hasMovedOn = () => this.everyone.some((server) => this.termOf(server) > started.term);
    await this.within(WAIT_LIMIT_MS, () => this.placeAppliedBy(started, servers) !== null || hasMovedOn());
    return this.placeAppliedBy(started, servers);
  }

  /** No message leaves or reaches `server`; it is not told, and nobody else is. */
  disconnect(server: number): void {
    this.network.disconnected.add(this.at(server).id);
  }

  connect(server: number): void {
    this.network.disconnected.delete(this.at(server).id);
  }

  /** Ends the process of `server`. Only what was durable is left. */
  crash(server: number): void {
    this.at(server).crash();
  }

  /** A new process of `server`; one that still runs crashes first. It is connected. */
  async restart(server: number): Promise<void> {
    this.crash(server);
    this.connect(server);
    await this.at(server).restart();
  }

  /** Bytes of the longest log in any server's store. */
  logSize(): number {
    return Math.max(
      ...this.servers.map(({ disk }) => disk.entries.reduce((sum, entry) => sum + storedBytes(entry), 0)),
    );
  }

  /** @throws the first thing that was wrong */
  private throwIfWrong(): void {
    for (const { id, failure } of this.servers)
      if (failure !== null) throw new Error(`server ${id} failed`, { cause: failure });
    const twice = [...this.refused].find((text) => this.log.placeOf(text) !== null);
    if (twice !== undefined) this.problems.push(`"${twice}" was refused and committed`);
    const [first] = this.problems;
    if (first !== undefined) throw new Error(first);
  }

  private startAnywhere(command: string): Started | null {
    for (const server of this.connectedServers()) {
      const started = this.start(server, command);
      if (started !== null) return started;
    }
    return null;
  }

  private connectedServers(): readonly number[] {
    return this.everyone.filter((number) => this.isConnected(number) && this.isUp(number));
  }

  private leader(): number | null {
    const leaders = this.connectedServers().filter((number) => this.isLeader(number));
    return leaders.sort((one, two) => this.termOf(two) - this.termOf(one))[0] ?? null;
  }

  private async must(what: string, limitMs: number, condition: () => boolean): Promise<void> {
    if (!(await this.within(limitMs, condition))) throw new Error(`no ${what} within ${limitMs} ms; ${this.shown()}`);
  }

  private leads(server: NodeId, term: number): void {
    const other = this.leaders.get(term);
    if (other !== undefined && other !== server) {
      this.problems.push(`servers ${other} and ${server} both led in term ${term}`);
    }
    this.leaders.set(term, server);
  }

  /** Null while the server is down, or has not read its store yet. */
  private replicaOf(server: number): TestNode['replica'] | null {
    const { replica, hasCrashed } = this.at(server);
    return !hasCrashed && replica.status().phase === 'running' ? replica : null;
  }

  private at(server: number): TestNode {
    const found = this.servers[server];
    if (found === undefined) throw new Error(`there is no server ${server}`);
    return found;
  }

  /** For the message of a failure. */
  private shown(): string {
    return this.servers
      .map(({ id }, number) => {
        const status = this.replicaOf(number)?.status();
        if (status === undefined) return `${id}: down`;
        const { role, currentTerm, commitIndex, lastLogIndex, appliedIndex } = status;
        const link = this.isConnected(number) ? '' : ' cut off';
        return `${id}${link}: ${role} of term ${currentTerm}, log ${lastLogIndex}, committed ${commitIndex}, applied ${appliedIndex}`;
      })
      .join('; ');
  }
}

const FIRST_LETTER = 97;
const LETTERS = 26;
const SHOWN_CHARACTERS = 40;
/** The lab polls thirty times, 10 ms to 1 s apart; nothing that goes well takes so long. */
const WAIT_LIMIT_MS = 2 * LAB_ELECTION_TIMEOUT_MS;

/** Index, term, length and kind of an entry in a store. */
const ENTRY_HEAD_BYTES = 16;

const storedBytes = (entry: LogEntry): number =>
  ENTRY_HEAD_BYTES + (entry.type === 'command' ? entry.data.byteLength : 0);

/** The replica has said that this proposal is in no log and never will be. */
const isNothingDone = (error: unknown): boolean => error instanceof ReplicaError && error.code !== 'OUTCOME_UNKNOWN';
