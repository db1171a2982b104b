import { Inject, Injectable } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import { Latchkey } from '../latchkey.js';
import { TIMED_OUT, withTimeout } from './waiting.js';

const DEFAULT_TIMEOUT_MS = 1_000;

type Health =
  { readonly status: 'up'; readonly leaderId: string } | { readonly status: 'down'; readonly message: string };

/** A health indicator for @nestjs/terminus: `health.check([() => latchkey.pingCheck('latchkey')])`. */
@Injectable()
export class LatchkeyHealthIndicator {
  constructor(
    @Inject(Latchkey) private readonly client: Latchkey,
    @Inject(DiscoveryService) private readonly discovery: DiscoveryService,
  ) {}

  /** Reports `up` if the client has a session, and a node that knows a leader responds within `timeoutMs` (default 1,000). */
  async pingCheck(
    key: string = 'latchkey',
    { timeoutMs = DEFAULT_TIMEOUT_MS }: { readonly timeoutMs?: number } = {},
  ): Promise<Record<string, Health>> {
    const health = await this.probe(timeoutMs);
    const result = { [key]: health };
    if (health.status === 'down' && this.usesTerminus10())
      throw Object.assign(new Error(health.message), { isHealthCheckError: true, causes: result });
    return result;
  }

  private async probe(timeoutMs: number): Promise<Health> {
    const status = await withTimeout(this.client.status(), timeoutMs);
    if (status === TIMED_OUT || status.node === null)
      return { status: 'down', message: `no node responded within ${timeoutMs} ms` };
    if (status.node.leaderId === null) return { status: 'down', message: 'the cluster has no leader' };
    if (status.session === null) return { status: 'down', message: 'the client has no session' };
    return { status: 'up', leaderId: status.node.leaderId };
  }

  /** Terminus 10 counts only a thrown error as a failure, and Terminus 12 only a returned result. */
  private usesTerminus10(): boolean {
    const names = new Set<unknown>(this.discovery.getProviders().map(({ name }) => name));
    return names.has('HealthCheckExecutor') && !names.has('HealthIndicatorService');
  }
}
