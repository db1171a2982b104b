// The names, values and files of one program. They are few, so that its calls collide.
import { chances } from '../../../support/chances.js';
import { isRecord } from './call.js';

/** Paths that lie above and below each other, or differ only in spelling or in a number. */
const FAMILIES = [
  ['db', 'db/password', 'db/host'],
  ['db', 'db/password'],
  ['db', 'db/auth', 'db/auth/token'],
  ['db', 'db/password', 'db.password', 'DB_PASSWORD'],
  ['tenants', 'tenants/17', 'tenants/17/webhook', 'tenants/42/webhook'],
  ['api.key', 'api.key.header', 'apiKey', 'api.key/v'],
  ['dbs', 'dbs/0/password', 'dbs/1/password', 'cache/password'],
];
const TEXTS = ['changeme', 'hunter2', 'correct-horse', 'pg://app:correct-horse@db'];
const ODD_VALUES = ['', null, 0, 8080, true, '010', 'zß "é"', '********', '<latchkey:secret>', [1, 'a'], {}];
export const FORMATS = ['json', 'yaml', 'toml', 'env', 'properties'];

export class Alphabet {
  readonly below: (limit: number) => number;
  private readonly keys: readonly string[];

  constructor(seed: number) {
    this.below = chances(seed);
    this.keys = this.pick(FAMILIES);
  }

  pick<Item>(items: readonly Item[]): Item {
    // The index is within the list.
    return items[this.below(items.length)] as Item;
  }

  /** Keeps each option in one of `odds` cases. */
  some(options: object, odds = 4): Record<string, unknown> {
    return Object.fromEntries(Object.entries(options).filter(() => this.below(odds) === 0));
  }

  namespace(): string {
    return this.pick(['app', 'app', 'app', 'base']);
  }

  key(): string {
    return this.pick(this.keys);
  }

  someKeys(): readonly string[] {
    return [...new Set(Array.from({ length: 1 + this.below(3) }, () => this.key()))];
  }

  leaf(): string {
    return this.pick(this.keys.filter((key) => this.fieldsOf(key).length === 0));
  }

  prefix(): string {
    return this.pick(['', this.key(), `${this.key()}/`]);
  }

  /** A key with others below it mostly gets an object with their fields. */
  value(key: string): unknown {
    const fields = this.fieldsOf(key);
    if (this.below(8) === 0) return this.pick(ODD_VALUES);
    if (fields.length === 0) return this.pick(TEXTS);
    const members = fields.filter(() => this.below(6) > 0).map((name) => [name, this.value(`${key}/${name}`)]);
    if (fields[0] === '0') return members.map(([, value]) => value);
    return { ...Object.fromEntries(members), ...this.some({ port: this.below(2) }) };
  }

  file(format: string): string {
    const entries = this.someKeys().map((key) => [key, this.value(key)] as const);
    const lines = (line: (key: string, value: unknown) => string): string =>
      entries.map(([key, value]) => line(key, value)).join('\n');
    if (format === 'json') return JSON.stringify(Object.fromEntries(entries));
    if (format === 'yaml') return lines((key, value) => `${key}: ${JSON.stringify(value)}`);
    if (format === 'toml') return lines((key, value) => `"${key}" = ${tomlOf(value)}`);
    if (format === 'properties') return lines((key, value) => `${key}=${textOf(value)}`);
    return lines((key, value) => `${key.toUpperCase().replaceAll(/\W/g, '_')}='${textOf(value)}'`);
  }

  private fieldsOf(key: string): readonly string[] {
    const below = this.keys.filter((each) => each.startsWith(`${key}/`));
    return [...new Set(below.map((each) => each.slice(key.length + 1).split('/')[0] ?? ''))];
  }
}

const textOf = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value));

function tomlOf(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(tomlOf).join(', ')}]`;
  if (!isRecord(value)) return JSON.stringify(value);
  const fields = Object.entries(value).map(([name, field]) => `${name} = ${tomlOf(field)}`);
  return `{ ${fields.join(', ')} }`;
}
