import { Inject, Injectable } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import { CORES } from '../../client-internals.js';
import { checked, KEY_PART, NUMBER, optionCheck } from '../../options/option-checks.js';
import { LatchkeyRuntime } from '../application/latchkey.runtime.js';
import { logger } from '../logging.js';
import { TIMED_OUT, withTimeout } from '../../waiting/races.js';

const DEFAULT_TIMEOUT_MS = 1_000;
const checkOptions = optionCheck<{ readonly timeoutMs?: number }>('pingCheck', { timeoutMs: NUMBER });

type Health =
  | { readonly status: 'up'; readonly leaderId: string }
  | { readonly status: 'down'; readonly message: string };

const down = (message: string): Health => ({ status: 'down', message });

/** A health indicator for @nestjs/terminus: `health.check([() => latchkey.pingCheck('latchkey')])`. */
@Injectable()
export class LatchkeyHealthIndicator {
  private wasSilent = false;

  constructor(
    @Inject(LatchkeyRuntime) private readonly runtime: LatchkeyRuntime,
    @Inject(DiscoveryService) private readonly discovery: DiscoveryService,
  ) {}

  /**
   * Reports `up` if the client has a session, a node that knows a leader responds within `timeoutMs` (default 1,000), and the cluster
   * refuses no decorated method or live object.
   */
  async pingCheck(
    key: string = 'latchkey',
    options: { readonly timeoutMs?: number } = {},
  ): Promise<Record<string, Health>> {
    checked('pingCheck', 'key', KEY_PART, key);
    const { timeoutMs = DEFAULT_TIMEOUT_MS } = checkOptions(options);
    const health = await this.probe(timeoutMs);
    const result = { [key]: health };
    if (health.status === 'down' && this.usesTerminus10())
      throw Object.assign(new Error(health.message), { isHealthCheckError: true, causes: result });
    return result;
  }

  private async probe(timeoutMs: number): Promise<Health> {
    const { client, problems, liveConfigs, stopping } = this.runtime;
    if (stopping.aborted) return down('the application is shutting down');
    const status = await withTimeout(client.status(), timeoutMs);
    const isSilent = status === TIMED_OUT || status.node === null;
    // The response may be public, so only the log names the nodes.
    if (isSilent && !this.wasSilent) logger.warn(`no node responds: ${CORES.get(client)?.describeEndpoints()}`);
    this.wasSilent = isSilent;
    if (status === TIMED_OUT) return down(`no node responded within ${timeoutMs} ms (see the log)`);
    if (status.node === null) return down(status.error?.message ?? 'no node responded');
    if (status.node.leaderId === null) return down(`node ${status.node.nodeId} knows no leader`);
    for (const each of liveConfigs) if (each.live.staleMs === 0) problems.clear(each);
    if (problems.messages.length > 0) return down(problems.messages.join('; '));
    if (status.session === null) return down('the client has lost its session, and has no new one yet');
    return { status: 'up', leaderId: status.node.leaderId };
  }

  /**
   * Whether the application uses Terminus 10, which counts only a thrown error as a failure. Terminus 12 counts only a
   * returned result.
   */
  private usesTerminus10(): boolean {
    const names = new Set<unknown>(this.discovery.getProviders().map(({ name }) => name));
    return names.has('HealthCheckExecutor') && !names.has('HealthIndicatorService');
  }
}
