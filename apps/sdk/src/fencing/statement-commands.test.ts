import { expect, it } from 'vitest';
import { commandsOf } from './statement-commands.js';

it.each([
  ['begin', ['BEGIN', 'start transaction;']],
  ['commit', ['COMMIT', 'end;', '--\nCOMMIT', '  \n-- a note\r\n/* a * b */ /**/Commit AND CHAIN', { text: 'COMMIT' }]],
  ['commit', [`PREPARE  TRANSACTION 'a'`, 'COMMIT/**/WORK']],
  ['rollback', ['ROLLBACK', 'abort', 'ROLLBACK /* up to here */', 'ROLLBACK TRANSACTION', 'ROLLBACK TOP']],
  ['rollback to', ['ROLLBACK TO a', 'rollback  work \n to savepoint a']],
  [
    'other',
    ['SELECT 1 --; COMMIT', '(COMMIT)', '/*; COMMIT */ SELECT 1', 'COMMITS', 'PREPARE a AS TABLE b', undefined],
  ],
  ['other', ['PREPARE transaction AS TABLE a', 'EXPLAIN BEGIN', 'EXPLAIN ROLLBACK', 'EXPLAIN ROLLBACK TO a']],
])('finds the command %s (%#)', (command, statements) => {
  expect(statements.map(commandsOf)).toEqual(statements.map(() => [command]));
});

const QUOTED = [
  `'a; END'`,
  `'a''; END'`,
  `"a; END"`,
  `/* a; END */`,
  `$$ a; END $$`,
  `$a$ $$; END $a$`,
  `$função$ '; END $função$`,
  `/* a /* b */ ; END */`,
  `$body$ ; END $body$`,
  String.raw`E'a\'; END'`,
  String.raw`e'a''\'; END \\'`,
  `E''`,
  String.raw`E'\'\n; END\''`,
  `BEGIN  ATOMIC SELECT CASE WHEN a THEN b END; SELECT 1;  END`,
  `BEGIN ATOMIC SELECT 1;END`,
  `BEGIN ATOMIC SELECT 1; -- last\n /* done */ END`,
];

it.each([...QUOTED, String.raw`'\'`, String.raw`date'\'`, '$1', 'a$b$', `'--'`])('finds the end of %s', (part) => {
  expect(commandsOf(`SELECT ${part}; COMMIT; SELECT ${part}`)).toEqual(['other', 'commit', 'other']);
});

it.each([`'`, `"`, `E'\\'`, '/*', '/* /*', '$$', 'BEGIN ATOMIC'])(
  'finds no statement after a %s that stays open',
  (part) => {
    expect(commandsOf(`SELECT ${part} a; COMMIT`)).toEqual(['other']);
  },
);

it('reads a literal with millions of escapes', () => {
  expect(commandsOf(`SELECT E'${"a\\'".repeat(5e6)}'; END`)).toEqual(['other', 'commit']);
});

it('takes a comment that opens another and stays open to the end', () => {
  expect(commandsOf(`SELECT ${'/* '.repeat(1e6)}; END`)).toEqual(['other']);
});

it('finds nothing in an empty text', () => {
  expect(commandsOf(' ; ')).toEqual([]);
});
