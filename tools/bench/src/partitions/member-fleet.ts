import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { waitFor } from '../../../../test/support/wait-for.js';
import type { HandlerEvent, HostCommand, HostOptions } from './member-host.js';

const PATIENCE_MS = 180_000;

export const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;

/** The member processes of one group, and what their handlers have done. */
export class MemberFleet implements AsyncDisposable {
  private readonly running = new Map<ChildProcess, Set<string>>();
  private readonly events: HandlerEvent[] = [];

  constructor(
    private readonly group: string,
    private readonly options: HostOptions,
  ) {}

  /** Resolves when its clients are connected. */
  async start(): Promise<ChildProcess> {
    const host = fork(new URL('./member-host.js', import.meta.url), [JSON.stringify(this.options)]);
    const names = new Set<string>();
    this.running.set(host, names);
    host.on('message', (message: 'done' | HandlerEvent[]) => {
      if (message === 'done') return void host.emit('done');
      this.events.push(...message);
      for (const { name, isStart } of message) names[isStart ? 'add' : 'delete'](name);
    });
    host.on('exit', (code) => host.killed || host.emit('error', new Error(`a member exited with ${code}`)));
    await once(host, 'done');
    return host;
  }

  /** Joins with these options, or leaves for null. */
  async tell(host: ChildProcess, join: HostCommand['join']): Promise<void> {
    host.send({ group: this.group, join } satisfies HostCommand);
    await once(host, 'done');
  }

  kill(host: ChildProcess): void {
    host.kill('SIGKILL');
    this.running.delete(host);
  }

  /** Waits until `count` partitions run, some on `host` if it is given. Returns the events since the last call, in order. */
  async untilRunning(count: number, host?: ChildProcess): Promise<readonly HandlerEvent[]> {
    const isReached = (): true | null => {
      const names = [...this.running.values()].flatMap((each) => [...each]);
      const isOnHost = host === undefined || this.running.get(host)?.size !== 0;
      return (isOnHost && names.length === count && new Set(names).size === count) || null;
    };
    await waitFor(`${count} partitions`, isReached, PATIENCE_MS);
    return this.events.splice(0).sort((one, other) => one.atMs - other.atMs);
  }

  /** Ends the sessions too, whose expiry would disturb the next measurement. */
  async [Symbol.asyncDispose](): Promise<void> {
    const hosts = [...this.running.keys()].filter(({ connected }) => connected);
    for (const host of hosts) host.removeAllListeners('exit').disconnect();
    await Promise.all(hosts.map((host) => once(host, 'exit')));
  }
}
