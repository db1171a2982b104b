import { describe, expect, it } from 'vitest';
import { readConfigFile, writeConfigFile, type ConfigFile } from '../config-file.js';

const FLAG = { state: 'ENABLED', variants: { on: true, off: false }, defaultVariant: 'off' };
const IS_STAFF = { ends_with: [{ var: 'email' }, '@example.com'] };

function read(content: object | string, options: Partial<ConfigFile> = {}, current: object = {}) {
  const bytes = Buffer.from(typeof content === 'string' ? content : JSON.stringify(content));
  const file = { name: 'flags', format: 'flagd', bytes, ...options } as const;
  const { settings, warnings } = readConfigFile(file, new Map(Object.entries(current)));
  return { settings: Object.fromEntries(settings), warnings };
}
const using = ($ref: unknown, $evaluators: object = {}) => ({
  flags: { a: { ...FLAG, targeting: { $ref } } },
  $evaluators,
});
/** Rule n refers `width` times to rule n + 1. */
const chain = (length: number, width: number) =>
  Object.fromEntries(
    Array.from({ length }, (_, n) => [
      n,
      n === length - 1 ? true : { or: Array.from({ length: width }, () => ({ $ref: `${n + 1}` })) },
    ]),
  );

describe('a flagd file', () => {
  it('gives one setting per flag, with nested rules and the metadata of the set', () => {
    const variants = { a: { $ref: 'data' } };
    const file = {
      $schema: 'https://flagd.dev/schema/v0/flags.json',
      metadata: { team: 'web', version: 1 },
      flags: { a: { ...FLAG, targeting: { $ref: 'rule' }, metadata: { team: 'shop' } }, 'a/b': { ...FLAG, variants } },
      $evaluators: { rule: { if: [{ $ref: 'staff' }, 'on', null] }, staff: IS_STAFF },
    };
    expect(read(file)).toEqual({
      settings: {
        a: { ...FLAG, targeting: { if: [IS_STAFF, 'on', null] }, metadata: { team: 'shop', version: 1 } },
        'a/b': { ...FLAG, variants, metadata: file.metadata },
      },
      warnings: [],
    });
  });

  it.each([
    'flags:\n  a:\n    state: ENABLED\n    variants: {on: true, off: false}\n    defaultVariant: off',
    `// The flags\n${JSON.stringify({ flags: [{ key: 'a', ...FLAG }] })}`,
  ])('may be YAML, have comments or list its flags: %j', (text) => {
    expect(read(text)).toEqual({ settings: { a: FLAG }, warnings: [] });
  });

  it.each<[string, object]>([
    ['needs a map or list "flags"', { a: FLAG }],
    ['the flag "a" needs a state', { flags: { a: { ...FLAG, state: 'on' } } }],
    ['item 1 of "flags" needs a "key"', { flags: [FLAG] }],
    ['the flag "a" is given twice', { flags: [0, 1].map(() => ({ key: 'a', ...FLAG })) }],
    ['"metadata" must be a map', { flags: {}, metadata: 'web' }],
    ['refers to "x" -> "toString", which $evaluators lacks', using('x', { x: { $ref: 'toString' } })],
    ['"x" -> "y" -> "x", which is a cycle', using('x', { x: { '!': { $ref: 'y' } }, y: { $ref: 'x' } })],
    ['has a $ref that is not of the form', using('x', { x: { $ref: 'y', var: 'a' }, y: true })],
    ['nested deeper than 64 levels', using('0', chain(100, 1))],
    ['expand to more than 8388608 characters', using('0', { ...chain(10, 10), 9: 'x'.repeat(1_000) })],
  ])('is refused: %s', (message, file) => {
    expect(() => read(file)).toThrow(message);
  });

  it('warns of an unknown section or field, and of what an import without the format left', () => {
    expect(read({ flags: {}, evaluators: {} }).warnings).toEqual([expect.stringContaining('"evaluators" is not part')]);
    expect(read({ flags: { a: { ...FLAG, rule: {} } } }).warnings).toEqual([expect.stringContaining('field "rule"')]);
    expect(read({ flags: { a: FLAG } }, {}, { 'flags/a/state': 'ENABLED' }).warnings).toEqual([
      expect.stringContaining('"flags/a/state" seems left'),
    ]);
  });

  it('is recognised without the format, unless it may be an export of the namespace', () => {
    const [file, json] = [{ flags: { a: FLAG } }, { format: 'json' } as const];
    expect(read(file, json).warnings).toEqual([expect.stringContaining('use --format flagd')]);
    expect(read(file, json, { 'flags/a': FLAG }).warnings).toEqual([]);
    expect(read({ flags: { beta: true } }, json).warnings).toEqual([]);
  });

  it('gets a warning for a YAML word that is not the name of a variant', () => {
    const text = 'flags: {a: {state: ENABLED, variants: {on: yes}, targeting: {if: [true, on, off]}}}';
    expect(read(text).warnings.map((warning) => warning.split(' ')[1])).toEqual(['yes', 'off']);
  });

  it('is written from flags and masked secrets only', () => {
    const settings = { a: FLAG, 'b/c': '<latchkey:secret>' };
    expect(read(writeConfigFile(new Map(Object.entries(settings)), 'flagd'))).toEqual({ settings, warnings: [] });
    expect(() => writeConfigFile(new Map([['a/state', 'ENABLED']]), 'flagd')).toThrow('"a/state" is not a whole flag');
  });
});
