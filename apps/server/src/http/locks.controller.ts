import type { ServerResponse } from 'node:http';
import { Body, Controller, Delete, Get, Headers, HttpCode, Inject, Param, Post, Query, Res } from '@nestjs/common';
import { AcquireLockBody, ListLocksQuery, ReleaseLockBody, type WireLock } from '@latchkey/contracts';
import { wireError, type Acquisition } from '@latchkey/node-service';
import { HttpRequests } from './http-requests.js';
import { forceRelease } from './preconditions/conditional-release.js';
import { ABSENT, type WriteHeaders } from './preconditions/entity-tags.js';
import { ConditionalWrite, EntityTag } from './preconditions/preconditions.interceptor.js';
import { validated } from './validated.js';

const SPACE = 'locks';

@Controller('v1/locks')
export class LocksController {
  private readonly waiting = new Set<Acquisition>();
  private isStopping = false;

  constructor(@Inject(HttpRequests) private readonly requests: HttpRequests) {}

  /**
   * From here on nobody waits for a lock at this node. To be called while it still reaches its clients and the log: who is only cut off
   * leaves a place behind, and may be granted a lock without knowing.
   */
  endWaits(): void {
    this.isStopping = true;
    for (const acquisition of this.waiting) acquisition.cancel('UNAVAILABLE');
  }

  @Get()
  async list(@Query(validated(ListLocksQuery)) { prefix }: ListLocksQuery): Promise<{ locks: readonly WireLock[] }> {
    const { locks } = await this.requests.ask('lockList', { space: SPACE, prefix });
    return { locks };
  }

  @Get(':name')
  @EntityTag(({ holders }: WireLock) => holders[0]?.fencingToken ?? ABSENT)
  async inspect(@Param('name') name: string): Promise<object> {
    return this.requests.ask('lockInspect', { space: SPACE, name });
  }

  /** Waits at most `waitMs`. A client that hangs up does not wait any longer. */
  @Post(':name/acquire')
  @HttpCode(200)
  async acquire(
    @Param('name') name: string,
    @Body(validated(AcquireLockBody)) { lease, waitMs, owner }: AcquireLockBody,
    @Headers('idempotency-key') idempotencyKey: string | undefined,
    @Res({ passthrough: true }) response: ServerResponse,
  ): Promise<object> {
    // It may have hung up while its body was unpacked: nothing would end its wait any more.
    if (response.destroyed) throw wireError('CANCELLED', 'the client disconnected; request not executed');
    return this.requests.ask(
      'acquire',
      { space: SPACE, name, lease, waitMs: waitMs ?? 0, owner: owner ?? undefined },
      { idempotencyKey, onWaiting: (acquisition) => this.waitFor(acquisition, response) },
    );
  }

  @Post(':name/release')
  @HttpCode(200)
  async release(
    @Param('name') name: string,
    @Body(validated(ReleaseLockBody)) { lease }: ReleaseLockBody,
    @Headers('idempotency-key') idempotencyKey: string | undefined,
  ): Promise<object> {
    return this.requests.ask('release', { space: SPACE, name, lease }, { idempotencyKey });
  }

  /** Takes the lock from its holder; with `If-Match`, only from the holder with that fencing token. */
  @Delete(':name')
  @ConditionalWrite()
  async forceRelease(@Param('name') name: string, @Headers() headers: WriteHeaders): Promise<object> {
    return forceRelease(this.requests, name, headers);
  }

  private waitFor(acquisition: Acquisition, response: ServerResponse): void {
    this.waiting.add(acquisition);
    if (this.isStopping) acquisition.cancel('UNAVAILABLE');
    response.once('close', () => {
      this.waiting.delete(acquisition);
      acquisition.cancel();
    });
  }
}
