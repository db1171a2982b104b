import type { ErrorBody, WatchRequest, WireRecord } from '@latchkey/contracts';
import {
  rangeOfWire,
  wireError,
  wireRecord,
  type SharedMessage,
  type Watch,
  type WatchSink,
} from '@latchkey/node-service';
import type { StateReader } from '@latchkey/state-machine';
import { configEntry, configPrefix } from '../../http/config-key.js';
import { revealRecords } from '../../http/secrets/reveal.js';
import { RevealingSink } from '../../http/secrets/revealing-sink.js';
import { configEvent } from '../../http/watch-texts.js';
import type { WatchSettingsMessage } from '../messages.dto.js';
import type { SocketWatch } from './socket-watch.js';
import type { SocketWatches } from './socket-watches.js';

const MAX_RESET_BYTES = 16 * 1024 * 1024;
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

  /** Starts with an event without changes, so that even a quiet watch has a position. @throws WireError */
  follow(fromRevision: number | undefined): Promise<void> {
    const { watches, reader } = this.parts;
    const request = fromRevision === undefined ? this.request : { ...this.request, fromRevision };
    return watches.subscribe(this.watch, request, this.revealing ?? this, () =>
      this.send('config:changes', fromRevision === undefined ? reader.revision : fromRevision - 1, { changes: [] }),
    );
  }

  /** Starts with all current settings. @throws WireError */
  reset(reason: 'snapshot' | 'compacted' | 'historyChanged'): Promise<void> {
    const { watch, revealing } = this;
    return this.parts.watches.subscribe(watch, this.request, revealing ?? this, () => {
      const { revision } = this.parts.reader;
      const prefix = configPrefix(this.namespace);
      const records = this.currentRecords();
      const send = (shown: readonly WireRecord[]): void =>
        this.send('config:reset', revision, { reason, entries: shown.map((record) => configEntry(record, prefix)) });
      if (revealing === null) send(records);
      else revealing.enqueue(() => revealRecords(watch.session.requests, records).then(send));
    });
  }

  deliver(_subscription: Watch, message: SharedMessage): void {
    const { content } = message;
    switch (content.type) {
      case 'created':
        return;
      case 'progress':
        return this.send('config:changes', content.revision, { changes: [] });
      case 'events': {
        const prefix = configPrefix(this.namespace);
        const changes = message.encodedAs(CHANGES, () => content.events.map((event) => configEvent(event, prefix)));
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

  /** @throws WireError */
  private currentRecords(): readonly WireRecord[] {
    if (this.watch.session.backlog.areTooMany) throw wireError('OVERLOADED', 'response buffer full; retry later');
    const range = rangeOfWire(this.request.range);
    const { records } = this.parts.reader.range({ range, limit: 0, revision: null, keysOnly: false });
    const byteCount = records.reduce(
      (sum, { key, value }) => sum + key.length + value.byteLength + ENTRY_OVERHEAD_BYTES,
      0,
    );
    if (byteCount > MAX_RESET_BYTES)
      throw wireError(
        'TOO_LARGE',
        `the settings exceed the limit of ${MAX_RESET_BYTES} bytes for a reset event; watch a prefix`,
      );
    return records.map(wireRecord);
  }
}
