import type { ErrorBody, WatchRequest } from '@latchkey/contracts';
import type { Replica } from '@latchkey/replica';
import type { ApplyResult, Need, StateReader } from '@latchkey/state-machine';
import { rangeOfWire } from '../wire/key-text.js';
import { errorBodyOfReplica, WireError } from '../wire/wire-error.js';
import type { Watch, WatchSink } from './watch.js';
import type { WatchHub } from './watch-hub.js';
import type { AccessControl } from '../auth/access-control.js';
import { ANONYMOUS, type Principal } from '../auth/principal.js';
import type { IdentityQuotas } from '../limits/identity-quotas.js';

type PreparedWatch = {
  /** The current revision of this node's state. */
  readonly revision: number;
  /** Opens the watch. Call it in the same turn of the event loop, so that no entry is applied in between. */
  readonly open: (id: number, sink: WatchSink) => Watch;
};

type WatchRules = {
  readonly access: Pick<AccessControl, 'admit' | 'requestDenial'>;
  readonly quotas?: Pick<IdentityQuotas, 'watchRefusal' | 'countWatch'>;
};

export const needsOfWatch = ({ range }: Pick<WatchRequest, 'range'>): readonly Need[] => [
  { permission: 'read', range: rangeOfWire(range) },
];

/** Opens watches for clients of either protocol. */
export class WatchOpener {
  private readonly access: WatchRules['access'];
  private readonly quotas: WatchRules['quotas'];

  constructor(
    private readonly hub: WatchHub,
    private readonly replica: () => Pick<Replica<ApplyResult>, 'readBarrier'>,
    private readonly reader: StateReader,
    { access, quotas }: WatchRules,
  ) {
    this.access = access;
    this.quotas = quotas;
  }

  async prepare(
    request: WatchRequest,
    principal: Principal = ANONYMOUS,
  ): Promise<PreparedWatch | { readonly error: ErrorBody }> {
    const { fromRevision } = request;
    const asked = { op: 'watch', range: request.range } as const;
    const denial = (): ErrorBody | null => this.access.requestDenial(principal, asked, needsOfWatch);
    // "From now on" must not mean this node's past: what was acknowledged before the call is not an event after it.
    const catchingUp =
      this.access.admit(principal, asked, needsOfWatch) ?? (fromRevision === undefined ? this.catchUp() : null);
    const error =
      (catchingUp === null ? null : await catchingUp) ??
      denial() ??
      this.quotas?.watchRefusal(principal, request.range) ??
      null;
    if (error !== null) return { error };
    const range = rangeOfWire(request.range);
    const withPrevious = request.previous === true;
    return {
      revision: this.reader.revision,
      open: (id, sink) => {
        // Watches that were prepared together have all seen the same count.
        const refusal = this.quotas?.watchRefusal(principal, request.range) ?? null;
        return this.hub.add({
          id,
          sink,
          range,
          withPrevious,
          fromRevision: fromRevision ?? null,
          denial: refusal === null ? denial : () => refusal,
          onRemoved: this.quotas?.countWatch(principal, request.range),
        });
      },
    };
  }

  /**
   * Whether what a resuming client has seen belongs to this cluster's history.
   * @throws WireError when that takes a leader and there is none
   */
  async continues(seen: { readonly revision: number; readonly historyId: string | undefined }): Promise<boolean> {
    const { reader } = this;
    const matches = (): boolean =>
      seen.revision <= reader.revision && (seen.historyId === undefined || seen.historyId === reader.historyId);
    if (matches()) return true;
    // This node may only be lagging.
    const error = await this.catchUp();
    if (error !== null) throw new WireError(error);
    return matches();
  }

  close(watch: Watch): void {
    this.hub.remove(watch);
  }

  private async catchUp(): Promise<ErrorBody | null> {
    try {
      await this.replica().readBarrier();
      return null;
    } catch (error) {
      const body = errorBodyOfReplica(error);
      if (body === null) throw error;
      return body;
    }
  }
}
