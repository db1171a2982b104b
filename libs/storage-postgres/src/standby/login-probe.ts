import { LogStoreError } from '@latchkey/replica';
import { codeOf } from '@latchkey/text';
import type { DatabaseLink } from '../connection/link/database-link.js';
import { storeFailure } from '../connection/postgres-failure.js';
import { STEPS } from '../connection/link/slow-steps.js';
import type { StoreConnection } from '../connection/store-connection.js';

/** The pause between attempts while they fail, or while the active process asks for them. */
const RECENT_MS = 5_000;
const IDLE_INTERVAL_MS = 5 * 60_000;
/** A takeover opens several connections, so one that takes this long is as bad as a refusal. */
const SLOW_MS = 2_500;

/** A takeover needs new connections. A standby's open one hides a changed password or a full server, so it tries another. */
export class LoginProbe {
  /** Why the last attempt failed, in words that are safe to expose; null if it succeeded. */
  problem: string | null = null;
  private endedAtMs = performance.now();
  private isRunning = false;

  constructor(private readonly connection: Pick<StoreConnection, 'logInAgain'>) {}

  /** Whether `problem` is up to date. */
  get isRecent(): boolean {
    return this.problem !== null || performance.now() - this.endedAtMs < RECENT_MS;
  }

  isDue(isWanted: boolean): boolean {
    const intervalMs = isWanted || this.problem !== null ? RECENT_MS : IDLE_INTERVAL_MS;
    return !this.isRunning && performance.now() - this.endedAtMs >= intervalMs;
  }

  /** Never rejects. */
  async run(): Promise<void> {
    this.isRunning = true;
    let link: Pick<DatabaseLink, 'step'> = { step: 'login' };
    const timer = setTimeout(() => (this.problem = `it still waits for ${STEPS[link.step]}`), SLOW_MS).unref();
    this.problem = await this.connection.logInAgain((own) => (link = own)).then(() => null, describe);
    clearTimeout(timer);
    this.endedAtMs = performance.now();
    this.isRunning = false;
  }
}

function describe(error: unknown): string {
  if (codeOf(error)?.startsWith('28') === true)
    return 'the database refuses the role or password in LATCHKEY_DATABASE_URL';
  const failure = storeFailure(error, { stage: 'reading', database: 'database' });
  return failure instanceof LogStoreError ? failure.summary : failure.name;
}
