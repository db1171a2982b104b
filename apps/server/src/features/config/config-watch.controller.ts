import type { ServerResponse } from 'node:http';
import { Controller, Get, Inject } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import type { FastifyReply } from 'fastify';
import type { WatchRequest } from '@latchkey/contracts';
import { ClusterNode, WireError, wireError } from '@latchkey/node-service';
import type { Clock } from '@latchkey/replica';
import { schedulerOf } from '@latchkey/scheduler';
import { ApiStreamRoute } from '../../api/routes/api-route.js';
import type { Json } from '../../api/responses/api-schemas.js';
import { encodingOf } from '../kv/watch-texts.js';
import { CLOCK } from '../../injection-tokens.js';
import type { ApiRequests } from '../../api/requests/api-requests.js';
import { eventChunks, idText, type EventStream } from '../../api/streams/event-stream.js';
import { LastEventId, NamespaceParam, Requests } from '../../api/routes/parameters.js';
import { historyStamper, resumePointOf } from '../../api/streams/resume-point.js';
import { QueryFields, StreamedReply } from '../../api/routes/route-parameters.js';
import { watchedRange, WatchStreams } from '../../api/streams/watch-streams.js';
import { configEvent, configPrefix } from './values/config-key.js';
import { ConfigWatchQuery } from './config.dto.js';
import { currentRecords, revealStored, storedEntries, type RevealedRecords } from './current-records.js';
import { RevealingSink } from './values/revealing-sink.js';

/** The size limit of the keys and values in a reset, which is sent as one event. */
export const MAX_RESET_BYTES = 64 * 1024 * 1024;

type Watched = {
  readonly prefix: string;
  readonly request: WatchRequest;
  readonly response: ServerResponse;
  readonly stream: EventStream;
  readonly revealing: RevealingSink | null;
};

@ApiTags('Settings')
@Controller('v1/config/:namespace/watch')
export class ConfigWatchController {
  constructor(
    @Inject(WatchStreams) private readonly streams: WatchStreams,
    @Inject(ClusterNode) private readonly node: ClusterNode,
    @Inject(CLOCK) private readonly clock: Clock,
  ) {}

  @Get()
  @ApiStreamRoute({
    id: 'watchSettings',
    summary: 'Stream changes of settings',
    description: 'If the requested history is gone, one `reset` event carries all settings and the stream continues.',
    events: 'SettingEvent',
  })
  async watch(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @QueryFields() query: ConfigWatchQuery,
    @LastEventId() lastEventId: string | undefined,
    @StreamedReply() { raw: response }: FastifyReply,
  ): Promise<void> {
    const prefix = configPrefix(namespace);
    const request = { range: watchedRange(prefix + (query.prefix ?? '')), previous: true };
    const point = resumePointOf(query, lastEventId);
    const { prepared, isSameHistory } = await this.streams.resume(request, point, requests.principal);
    const { historyId } = this.node.state.reader;
    const stream = this.streams.open(response, {
      ...encodingOf(Symbol.for(`config events ${prefix}`), (event) => configEvent(event, prefix)),
      onEnded: ({ error }) => {
        if (error.code === 'COMPACTED') void this.reset(requests, watched);
        return error.code === 'COMPACTED';
      },
      stamp: historyStamper(response.req, isSameHistory ? point.fromRevision : undefined, historyId),
    });
    if (stream === null) return;
    const revealing = query.reveal === 'true' ? new RevealingSink(requests, stream, this.streams.onWritable) : null;
    const watched: Watched = { prefix, request, response, stream, revealing };
    if (!isSameHistory) return this.reset(requests, watched);
    if (point.fromRevision === undefined) stream.write(idText(prepared.revision));
    this.streams.subscribe(response, revealing ?? stream, prepared);
  }

  /** The history is gone, so all current settings are sent, and the watch goes on from there without a gap. */
  private async reset(requests: ApiRequests, { prefix, request, response, stream, revealing }: Watched): Promise<void> {
    try {
      await this.streams.prepare(request, requests.principal);
      const { revision, records, byteCount } = await schedulerOf(this.clock).run(
        currentRecords(this.node.state.reader, request.range),
      );
      const prepared = await this.streams.prepare({ ...request, fromRevision: revision + 1 }, requests.principal);
      if (response.destroyed) return;
      if (byteCount > MAX_RESET_BYTES)
        throw wireError('TOO_LARGE', `the namespace exceeds the limit of ${MAX_RESET_BYTES} bytes for a reset event`);
      const send = (revealed?: RevealedRecords): void => {
        const entries = storedEntries(records, prefix, revealed);
        const event: Json<'SettingEvent'> = { type: 'reset', revision, entries };
        stream.writeChunks(eventChunks(event, revision), revision);
      };
      if (revealing === null) send();
      else revealing.enqueue(() => revealStored(requests, records).then(send));
      this.streams.subscribe(response, revealing ?? stream, prepared);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      // Without a leader, for example. The client reconnects with the id that it has.
      stream.endWith(error.body);
    }
  }
}
