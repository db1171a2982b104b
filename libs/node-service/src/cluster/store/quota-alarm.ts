import { errorBody, type ErrorBody, type StatusResult } from '@latchkey/contracts';
import type { StateReader } from '@latchkey/state-machine';
import type { PartLogger } from '../../ports/loggers.js';

const WARNING_SHARE = 0.8;

type QuotaState = NonNullable<StatusResult['quota']>['state'];
type Usage = Pick<StateReader, 'dataBytes' | 'quotaBytes'>;

export function quotaStateOf({ dataBytes, quotaBytes }: Usage): QuotaState {
  if (quotaBytes === 0 || dataBytes < quotaBytes * WARNING_SHARE) return 'ok';
  return dataBytes < quotaBytes ? 'warning' : 'exceeded';
}

export function quotaExceeded({ dataBytes, quotaBytes }: Usage): ErrorBody {
  const message = `storage quota of ${quotaBytes} bytes exceeded: delete keys or raise LATCHKEY_QUOTA_BYTES`;
  return errorBody('QUOTA_EXCEEDED', message, { dataBytes, quotaBytes });
}

/** The least time between two log lines for one state, in case the data hovers around a threshold. */
const REPEAT_MS = 10_000;

/** Logs when the data crosses 80 % or 100 % of the quota, in either direction. */
export class QuotaAlarm {
  private logged: QuotaState = 'ok';
  private readonly quietUntilMs = { ok: 0, warning: 0, exceeded: 0 };

  constructor(
    private readonly usage: Usage,
    private readonly logger: PartLogger,
    private readonly nowMs: () => number,
  ) {}

  check(): void {
    const state = quotaStateOf(this.usage);
    if (state === this.logged || this.nowMs() < this.quietUntilMs[state]) return;
    this.logged = state;
    this.quietUntilMs[state] = this.nowMs() + REPEAT_MS;
    const { message, details } = quotaExceeded(this.usage);
    if (state === 'exceeded') this.logger.error(message, details);
    else if (state === 'warning')
      this.logger.warn('data is above 80% of the storage quota (LATCHKEY_QUOTA_BYTES)', details);
    else this.logger.info('data is below 80% of the storage quota again', details);
  }
}
