import { Controller, Get, Inject } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import type { FastifyReply } from 'fastify';
import { ClusterNode, wireError, type Principal } from '@latchkey/node-service';
import { revision as toRevision } from '@latchkey/state-machine';
import { Caller } from '../../admission/auth.guard.js';
import { ApiStreamRoute } from '../../api/routes/api-route.js';
import type { Json } from '../../api/responses/api-schemas.js';
import { idText } from '../../api/streams/event-stream.js';
import { LastEventId } from '../../api/routes/parameters.js';
import { historyStamper, resumePointOf } from '../../api/streams/resume-point.js';
import { QueryFields, StreamedReply } from '../../api/routes/route-parameters.js';
import { watchedRange, WatchStreams } from '../../api/streams/watch-streams.js';
import { jsonRecord } from './json-shapes.js';
import { WatchQuery } from './kv.dto.js';
import { isConcealed, replaySink } from './replay-sink.js';
import { encodingOf, revisionOf } from './watch-texts.js';

const HISTORY_CHANGED =
  'the cluster was recreated or restored and has a different history; read the current state and watch from there';

const ENCODING = encodingOf(
  Symbol('kv events'),
  (event): Json<'KeyEvent'> => {
    const revision = revisionOf(event);
    if (event.type === 'delete') return { type: 'delete', revision, key: event.key };
    return { type: 'put', revision, ...jsonRecord(event.record) };
  },
  (event) => !isConcealed(event),
);

@ApiTags('Keys')
@Controller('v1/watch')
export class WatchController {
  constructor(
    @Inject(WatchStreams) private readonly streams: WatchStreams,
    @Inject(ClusterNode) private readonly node: ClusterNode,
  ) {}

  @Get()
  @ApiStreamRoute({ id: 'watchKeys', summary: 'Stream changes of keys', events: 'KeyEvent', errors: ['COMPACTED'] })
  async watch(
    @Caller() principal: Principal,
    @QueryFields() query: WatchQuery,
    @LastEventId() lastEventId: string | undefined,
    @StreamedReply() { raw: response }: FastifyReply,
  ): Promise<void> {
    const range = watchedRange(query.prefix ?? '');
    const point = resumePointOf(query, lastEventId);
    const { fromRevision } = point;
    const { prepared, isSameHistory } = await this.streams.resume({ range }, point, principal);
    const { reader } = this.node.state;
    const { compactRevision, historyId } = reader;
    if (!isSameHistory) throw wireError('COMPACTED', HISTORY_CHANGED, { compactRevision, reason: 'historyChanged' });
    // An EventSource would repeat for ever a request that fails only within its stream.
    const past = fromRevision === undefined ? [] : reader.eventsFrom(toRevision(fromRevision), 0);
    if ('code' in past || (fromRevision !== undefined && fromRevision <= compactRevision)) {
      const details = { compactRevision: 'code' in past ? past.revisionDetail : compactRevision };
      throw wireError('COMPACTED', 'the requested revision has been compacted', details);
    }
    const stamp = historyStamper(response.req, fromRevision, historyId);
    const stream = this.streams.open(response, { ...ENCODING, stamp });
    if (stream === null) return;
    if (fromRevision === undefined) stream.write(idText(prepared.revision));
    const isReplay = query.fromRevision !== undefined && !lastEventId;
    this.streams.subscribe(response, isReplay ? replaySink(stream, prepared.revision) : stream, prepared);
  }
}
