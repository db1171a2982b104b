// What the fencing code can see of Postgres and `pg`. It has no row locks: test/e2e/fencing checks those against a real server.
import { EventEmitter } from 'node:events';
import { beforeEach, vi } from 'vitest';
import * as optionWarnings from '../options/option-warnings.js';

export const FENCE = { resource: 'orders/42', token: 7 };

/** Short names for the SDK's long statements. Any other statement is its own name. */
const NAMES = Object.entries({
  BEGIN: /^START TRANSACTION$/,
  FENCE: /^INSERT INTO latchkey_fence/,
  'unmark?': /^SET LOCAL .* = ''$/,
  MARK: /^SET LOCAL/,
  'allowed?': /has_function_privilege/,
  'id?': /AS id$/,
  'state?': /AS state$/,
  'mark?': /AS mark$/,
  'status?': /AS status$/,
});

export const nameOf = (text: string): string => NAMES.find(([, pattern]) => pattern.test(text))?.[0] ?? text;
export const selected = (value: unknown): object => ({ rows: [{ value }] });
export const planned = (): Promise<never> => Promise.reject(new Error('planned'));

/** Keeps warnings from being printed in the tests of this file. Returns a reader of their codes, without `LATCHKEY_`. */
export function catchWarnings(): () => string[] {
  const codes = new Set<string>();
  beforeEach(() => {
    codes.clear();
    vi.spyOn(optionWarnings, 'warnOnce').mockImplementation((code) => void codes.add(code.replace('LATCHKEY_', '')));
  });
  return () => [...codes];
}

export class FakePostgres {
  /** The names of the statements of all sessions. */
  readonly log: string[] = [];
  /** Responses that replace those of the fake, by the name of the statement. */
  readonly script: Record<string, (() => unknown) | undefined> = {};
  /** A rollback does not lower them. */
  readonly tokens = new Map<unknown, number>();
  /** The state of each transaction, by its id. */
  readonly states: string[] = [];

  /** The log without the SDK's questions. */
  get commands(): string {
    return this.log.filter((name) => !name.endsWith('?')).join(', ');
  }

  /** A later holder passes the fence. */
  overtake(): void {
    this.tokens.set(FENCE.resource, FENCE.token + 1);
  }
}

export class FakeClient extends EventEmitter {
  readonly connection = new EventEmitter();
  release = (_isBroken: boolean): void => undefined;
  private status = 'I';
  private id: number | null = null;
  private settings: Record<string, string | undefined> = {};
  private savepoints: { name: string; settings: FakeClient['settings'] }[] = [];

  constructor(private readonly database: FakePostgres) {
    super();
  }

  connect(): void {}

  getTransactionStatus(): string {
    return this.status;
  }

  async query(text: string, values: unknown[] = []): Promise<unknown> {
    const name = nameOf(text);
    // Only the first fence of a process asks this.
    if (name === 'allowed?') return selected('yes');
    this.database.log.push(name);
    await Promise.resolve();
    try {
      const result = (await this.database.script[name]?.()) ?? this.execute(name, text, values);
      this.connection.emit('commandComplete', { text: Object(result).command ?? name.split(' ')[0] });
      return result;
    } finally {
      if (this.status === 'I') this.end('committed');
      this.connection.emit('readyForQuery', { status: this.status });
    }
  }

  private execute(name: string, text: string, [resource, token]: unknown[]): object {
    const { tokens, states } = this.database;
    if (/^(COMMIT|ROLLBACK)( AND CHAIN)?$/.test(name)) {
      const command = this.status === 'E' || name.startsWith('ROLLBACK') ? 'ROLLBACK' : 'COMMIT';
      this.end(command === 'COMMIT' ? 'committed' : 'aborted');
      this.status = name.endsWith('CHAIN') ? 'T' : 'I';
      return { command };
    }
    if (this.status === 'E' && !name.startsWith('ROLLBACK')) throw this.fail('25P02');
    if (name === 'FAIL') throw this.fail('22012');
    if (name === 'BEGIN') this.status = 'T';
    if (name.includes('SAVEPOINT')) this.savepoint(name);
    if (name !== 'FENCE') return this.answer(name, text);
    this.id ??= states.push('in progress') - 1;
    if (Number(token) < (tokens.get(resource) ?? -Infinity)) return { rows: [] };
    tokens.set(resource, Number(token));
    return { rows: [{ token: String(token), executed: 1 }] };
  }

  private answer(name: string, text: string): object {
    const [setting = '', mark] = /(latchkey\.\w+)(?: = '(.*)')?/.exec(text)?.slice(1) ?? [];
    if (text.startsWith('SET LOCAL')) this.settings = { ...this.settings, [setting]: mark };
    if (name === 'mark?') return selected(this.settings[setting]);
    if (name === 'status?') return selected(this.status);
    if (name === 'id?') return selected(String(this.id ?? 'none'));
    if (name !== 'state?') return { rows: [] };
    const id = Number(/txid_status\((\d+)\)/.exec(text)?.[1]);
    return selected(id === this.id ? 'current' : this.database.states[id]);
  }

  private savepoint(statement: string): void {
    const name = statement.split(' ').at(-1) ?? '';
    if (statement.startsWith('SAVEPOINT')) return void this.savepoints.push({ name, settings: this.settings });
    const index = this.savepoints.findLastIndex((each) => each.name === name);
    const savepoint = this.savepoints[index];
    if (savepoint === undefined) throw this.fail('3B001');
    if (statement.startsWith('RELEASE')) return void this.savepoints.splice(index);
    this.savepoints.splice(index + 1);
    [this.status, this.settings] = ['T', savepoint.settings];
  }

  private end(state: string): void {
    if (this.id !== null) this.database.states[this.id] = state;
    [this.id, this.settings, this.savepoints] = [null, {}, []];
  }

  private fail(code: string): Error {
    if (this.status === 'T') this.status = 'E';
    return Object.assign(new Error(`SQLSTATE ${code}`), { code });
  }
}

/** Opens a client for every caller. */
export class FakePool {
  readonly clients: FakeClient[] = [];
  /** For each release, whether the client was to be destroyed. */
  readonly releases: boolean[] = [];

  constructor(private readonly database: FakePostgres) {}

  get totalCount(): number {
    return this.clients.length;
  }

  connect(): Promise<FakeClient> {
    const client = new FakeClient(this.database);
    client.release = (isBroken) => void this.releases.push(isBroken);
    this.clients.push(client);
    return Promise.resolve(client);
  }

  query(text: string, values?: unknown[]): Promise<unknown> {
    return new FakeClient(this.database).query(text, values);
  }
}
