/** What a statement does to the transaction. */
export type Command = 'begin' | 'commit' | 'rollback' | 'rollback to' | 'other';

/** The parts of a text in which a semicolon ends no statement. One that is left open reaches to the end, so the search is linear. */
const OPAQUE = new RegExp(
  [
    /--.*/,
    /\/\*(?:\/\*[^]*?(?:\*\/|$)|[^])*?(?:\*\/|$)/,
    // Lazy, because a loop over millions of escapes overflows the stack.
    /\bE'(?:[^]*?[^\\'])??(?:\\[\\']|'')*(?:'(?!')|$)/,
    /'[^']*'?|"[^"]*"?/,
    /(?<![\w$])(\$(?!\d)[\w\u0080-\uFFFF]*\$)[^]*?(?:\1|$)/,
    /\bBEGIN\s+ATOMIC\b[^]*?(?:;(?:\s|--.*\r?\n|\/\*[^*]*\*\/)*END\b|$)/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gi',
);

const COMMANDS: readonly (readonly [Command, RegExp])[] = [
  ['begin', /^(?:BEGIN|START)\b/i],
  ['commit', /^(?:COMMIT|END|PREPARE\s+TRANSACTION$)\b/i],
  ['rollback to', /^ROLLBACK\s+(?:\w+\s+)?TO\b/i],
  ['rollback', /^(?:ROLLBACK|ABORT)\b/i],
];

/**
 * One command for each statement of a text.
 * @param statement the text, or the first argument of `query`
 */
export const commandsOf = (statement: unknown): Command[] =>
  String(Object(statement).text ?? statement)
    .replace(OPAQUE, ' ')
    .split(';')
    .map((each) => each.trim())
    .filter((each) => each !== '')
    .map((each) => COMMANDS.find(([, start]) => start.test(each))?.[0] ?? 'other');

export const endsTransaction = (command: Command): boolean => command === 'commit' || command === 'rollback';
