import { Controller, Get, Inject } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import type { FastifyReply } from 'fastify';
import { keysAbove } from '@latchkey/config/rules';
import type { WireRange } from '@latchkey/contracts';
import { ClusterNode, type WatchSink } from '@latchkey/node-service';
import type { Clock } from '@latchkey/replica';
import { ApiRoute, ApiStreamRoute } from '../../api/routes/api-route.js';
import { CLOCK } from '../../injection-tokens.js';
import type { ApiRequests } from '../../api/requests/api-requests.js';
import { eventChunks, type EventStream } from '../../api/streams/event-stream.js';
import { Requests } from '../../api/routes/parameters.js';
import { QueryFields, StreamedReply } from '../../api/routes/route-parameters.js';
import { WatchStreams } from '../../api/streams/watch-streams.js';
import { configPrefix } from './values/config-key.js';
import { LayersQuery } from './config.dto.js';
import { layersOf, LayerViews, type View } from './layer-views.js';
import { RevealingSink } from './values/revealing-sink.js';

/** Changes within this time make one event, because each event holds the whole view. */
const COALESCE_MS = 50;
const MAX_SEARCHED_EVENTS = 10_000;
const NO_TEXT = Symbol('no text');

/** Several namespaces as one view: see `MergedLayers`. */
@ApiTags('Settings')
@Controller('v1/layers')
export class LayersController {
  private readonly views: LayerViews;

  constructor(
    @Inject(WatchStreams) private readonly streams: WatchStreams,
    @Inject(ClusterNode) node: ClusterNode,
    @Inject(CLOCK) private readonly clock: Clock,
  ) {
    this.views = new LayerViews(node.state.reader);
  }

  @Get()
  @ApiRoute({ id: 'getLayers', summary: 'Read several namespaces as one view', response: 'LayeredView' })
  async read(@Requests() requests: ApiRequests, @QueryFields() query: LayersQuery): Promise<View> {
    // Validates each range, and makes the view linearizable.
    await Promise.all(
      layersOf(query).map(({ range }) => requests.execute('range', { range, limit: 1, keysOnly: true })),
    );
    return this.views.view(requests, query, () => requests.checkBacklog());
  }

  /** Sends the whole view at the start and after each change, so a client that reconnects needs no position. */
  @Get('watch')
  @ApiStreamRoute({ id: 'watchLayers', summary: 'Stream the whole view after each change', events: 'LayeredView' })
  async watch(
    @Requests() requests: ApiRequests,
    @QueryFields() query: LayersQuery,
    @StreamedReply() { raw: response }: FastifyReply,
  ): Promise<void> {
    const first = await this.read(requests, query);
    const watches = await Promise.all(
      watchedRangesOf(query).map((range) =>
        this.streams.prepare({ range, fromRevision: first.revision + 1 }, requests.principal),
      ),
    );
    const stream = this.streams.open(response, { format: NO_TEXT, encode: () => '' });
    if (stream === null) return;
    stream.writeChunks(eventChunks(first, first.revision), first.revision);
    this.streams.subscribe(response, this.sinkOf(requests, query, stream), ...watches);
  }

  private sinkOf(requests: ApiRequests, query: LayersQuery, stream: EventStream): WatchSink {
    let isDue = false;
    const queue = new RevealingSink(requests, stream, this.streams.onWritable);
    const send = (): void =>
      queue.enqueue(async () => {
        isDue = false;
        const view = await this.views.view(requests, query, () => undefined);
        stream.writeChunks(eventChunks(view, view.revision), view.revision);
      });
    return {
      get isWritable() {
        return stream.isWritable;
      },
      deliver: (_watch, { content }) => {
        if (content.type === 'ended') stream.endWith(content.error);
        if (content.type !== 'events' || isDue) return;
        // A needless view is cheaper than a search of a large revision for each watcher.
        const isLong = content.events.length > MAX_SEARCHED_EVENTS;
        if (
          !isLong &&
          !content.events.some((event) => affectsView(query, event.type === 'put' ? event.record.key : event.key))
        )
          return;
        isDue = true;
        this.clock.setTimer(COALESCE_MS, send);
      },
    };
  }
}

/** The range to watch in each layer. A layer has a single watch, so it starts at the topmost key above the prefix. */
const watchedRangesOf = (query: LayersQuery): readonly WireRange[] => {
  const [prefix = query.prefix ?? ''] = keysAbove(query.prefix ?? '');
  return query.namespaces.split(',').map((namespace) => ({ prefix: configPrefix(namespace) + prefix }));
};

/** Whether a change of a stored key can change the view. */
function affectsView(query: LayersQuery, storedKey: string): boolean {
  const { prefix = '' } = query;
  const key = storedKey.slice(storedKey.indexOf('/', 'config/'.length) + 1);
  return key.startsWith(prefix) || prefix.startsWith(`${key}/`);
}
