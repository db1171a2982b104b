// Values that dotenv reads differently from a shell, or from what their author probably meant.
import { hasStrayEscape } from '../stray-escape.js';
import { trailingComment } from './text-settings.js';

const WINDOWS_PATH = /^([A-Za-z]:|\\\\\w+|\.\.?|%\w+%)\\/;

const startsComment = (key: string): string =>
  `"#" starts a comment in the value of ${key}; put the value in quotes to keep it`;

const runsNoCommand = (key: string): string =>
  `no command is run for the value of ${key}; write its result, or use single quotes to keep the text`;

const joinsNoLine = (key: string): string =>
  `the backslash is part of the value of ${key}, and does not join the next line`;

const escapesNothing = (key: string): string =>
  `the backslash is part of the value of ${key}, and starts no escape; remove it, or use single quotes to keep it`;

/** @param literal the value with its quotes @param rest what follows it on its last line */
export function quotedPitfall(key: string, literal: string, rest: string): string | null {
  const [quote, value] = [literal.charAt(0), literal.slice(1, -1)];
  if (breaksPath(literal)) return `\\n or \\r is a line break in the value of ${key}; use single quotes to keep it`;
  if (value.includes(`\\${quote}`))
    return `the backslash before a quote is part of the value of ${key}; use the other kind of quotes`;
  if (/^#\S/.test(rest))
    return `"#" starts a comment after the value of ${key}; move it before the closing quote to keep it, or put a space before it`;
  if (/\n(export )?[A-Z][A-Z\d_]*=[^=\n]/.test(value))
    return `the value of ${key} includes the next lines, which look like assignments; check its closing quote`;
  // Backticks are the only way to quote a value with both other kinds.
  if (quote === '`') return value.includes('"') && value.includes("'") ? null : runsNoCommand(key);
  if (quote === "'") return null;
  if (value.includes('$(')) return runsNoCommand(key);
  if (value.includes('\\\n')) return joinsNoLine(key);
  const escape = WINDOWS_PATH.test(value) ? /.\\\\/ : /\\([\\$`t]|u[\da-fA-F]{4})/;
  return escape.test(value) ? escapesNothing(key) : null;
}

/** @param head the line up to the value @param literal the rest of the line */
export function barePitfall(key: string, head: string, literal: string): string | null {
  const [value = ''] = literal.split('#', 1);
  const isPath = WINDOWS_PATH.test(value);
  if (literal.endsWith(' \\') || (!isPath && /^[^\\#]*\\$/.test(literal))) return joinsNoLine(key);
  if (/^[^#]*([^\s#]#|\s#\S)/.test(head + literal)) return startsComment(key);
  if (/^\s*export\s/.test(head) && /\s[A-Za-z_]\w*=/.test(value))
    return `the rest of the line is part of the value of ${key}; put one assignment on each line`;
  if (/^[“”‘’„]/.test(value)) return `typographic quotes are part of the value of ${key}`;
  if (value.includes('$(')) return runsNoCommand(key);
  if (!isPath && /\\[$ !&;"']/.test(value.trimEnd())) return escapesNothing(key);
  return trailingComment(key, value);
}

function breaksPath(literal: string): boolean {
  const [, value = ''] = /^"([^"]*)/.exec(literal) ?? [];
  const expanded = value.replaceAll('\\n', '\n').replaceAll('\\r', '\r');
  return expanded !== value && hasStrayEscape(expanded);
}

/** Whether dotenv alters what a shell would keep: it cuts `abc#def` and `#ff0000`, and breaks the line in `"C:\new"`. */
export const isAltered = (literal: string): boolean =>
  breaksPath(literal) || /^(#[^\s#]|[^'"`#][^#]*(?<!\s)#)/.test(literal);
