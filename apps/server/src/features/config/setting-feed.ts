import type { ErrorBody, WatchMessage, WatchRequest, WireEvent } from '@latchkey/contracts';
import {
  MAX_WATCH_MESSAGE_BYTES,
  wireError,
  type SharedMessage,
  type Watch,
  type WatchSink,
} from '@latchkey/node-service';
import { eventLoopScheduler, type Steps } from '@latchkey/scheduler';
import type { StateReader } from '@latchkey/state-machine';
import { jsonChunks, JsonText, LazyList } from '../../json/json-chunks.js';
import type { SocketWatch } from '../../transport/socket-io/session/socket-watch.js';
import type { SocketWatches } from '../../transport/socket-io/session/socket-watches.js';
import { configEvent, configPrefix } from './values/config-key.js';
import type { WatchSettingsMessage } from './config.dto.js';
import { currentRecords, revealStored, storedEntries, type CurrentRecords } from './current-records.js';
import { RevealingSink } from './values/revealing-sink.js';

export const MAX_RESET_BYTES = 16 * 1024 * 1024;
/** The JSON of an entry's revisions, version, lease and time. */
const ENTRY_OVERHEAD_BYTES = 160;
const CHANGES = Symbol('changes of settings');

export type FeedParts = {
  readonly watches: SocketWatches;
  readonly reader: StateReader;
  readonly onWritable: () => void;
  readonly bodyOf: (error: unknown) => ErrorBody;
};

/** The events of one `config:watch`. Each carries the position after which the client may resume. */
export class SettingFeed implements WatchSink {
  readonly maxMessageBytes: number = MAX_WATCH_MESSAGE_BYTES;
  private readonly namespace: string;
  private readonly request: WatchRequest;
  private readonly revealing: RevealingSink | null;

  constructor(
    private readonly parts: FeedParts,
    private readonly watch: SocketWatch,
    { namespace, prefix = '', reveal = false }: WatchSettingsMessage,
  ) {
    this.namespace = namespace;
    this.request = { range: { prefix: configPrefix(namespace) + prefix }, previous: true };
    this.revealing = reveal ? new RevealingSink(watch.session.requests, this, parts.onWritable) : null;
  }

  get isWritable(): boolean {
    return this.watch.session.backlog.isWritable;
  }

  get copiedBytes(): number {
    return this.watch.session.backlog.heldBytes;
  }

  /** Starts with an event without changes, so that even a quiet watch has a position. @throws WireError */
  follow(fromRevision: number | undefined): Promise<void> {
    const { watches, reader } = this.parts;
    const request = fromRevision === undefined ? this.request : { ...this.request, fromRevision };
    return watches.subscribe(this.watch, request, this.revealing ?? this, () =>
      this.send('config:changes', fromRevision === undefined ? reader.revision : fromRevision - 1, { changes: [] }),
    );
  }

  /** Starts with all current settings. @throws WireError */
  async reset(reason: 'snapshot' | 'compacted' | 'historyChanged'): Promise<void> {
    const { watch, revealing, request } = this;
    const { watches } = this.parts;
    const prefix = configPrefix(this.namespace);
    await watches.catchUp(watch, request);
    const { revision, records, entries } = await eventLoopScheduler.run(this.snapshot(prefix));
    const send = (shown: JsonText): void => this.send('config:reset', revision, { reason, entries: shown });
    await watches.subscribe(watch, { ...request, fromRevision: revision + 1 }, revealing ?? this, () => {
      if (entries !== null) return send(entries);
      revealing?.enqueue(async () => {
        const revealed = await revealStored(watch.session.requests, records);
        send(await eventLoopScheduler.run(JsonText.of(storedEntries(records, prefix, revealed))));
      });
    });
  }

  *prepare(message: SharedMessage): Steps {
    yield* message.prepareAs(CHANGES, (content) => JsonText.of(this.changesOf(content)));
  }

  deliver(_subscription: Watch, message: SharedMessage): void {
    const { content } = message;
    switch (content.type) {
      case 'created':
        return;
      case 'progress':
        return this.send('config:changes', content.revision, { changes: [] });
      case 'events': {
        const changes = message.encodedAs(CHANGES, () => new JsonText([...jsonChunks(this.changesOf(content))]));
        return this.send('config:changes', content.revision, { changes });
      }
      case 'ended':
        if (content.error.code !== 'COMPACTED') return this.endWith(content.error);
        this.reset('compacted').catch((error: unknown) => this.endWith(this.parts.bodyOf(error)));
    }
  }

  endWith(error: ErrorBody): void {
    this.watch.endWith(error);
  }

  private send(event: string, revision: number, fields: object): void {
    this.watch.send(event, { namespace: this.namespace, revision, historyId: this.parts.reader.historyId, ...fields });
  }

  private changesOf(message: WatchMessage): LazyList<WireEvent> {
    const prefix = configPrefix(this.namespace);
    return new LazyList(message.type === 'events' ? message.events : [], (event) => configEvent(event, prefix));
  }

  /** `entries` is null if secrets have to be revealed first. @throws WireError */
  private *snapshot(prefix: string): Steps<CurrentRecords & { readonly entries: JsonText | null }> {
    const { backlog } = this.watch.session;
    backlog.unread.assertRoom();
    const current = yield* currentRecords(this.parts.reader, this.request.range);
    const byteCount = current.byteCount + current.records.length * ENTRY_OVERHEAD_BYTES;
    if (byteCount > MAX_RESET_BYTES)
      throw wireError(
        'TOO_LARGE',
        `the settings exceed the limit of ${MAX_RESET_BYTES} bytes for a reset event; watch a prefix`,
      );
    const entries = this.revealing === null ? yield* JsonText.of(storedEntries(current.records, prefix)) : null;
    backlog.unread.hold(byteCount, eventLoopScheduler);
    return { ...current, entries };
  }
}
