import { escapeKey, escapeValue } from 'properties-file/escape';
import { Properties } from 'properties-file/parser';
import { sortedEntries, type Settings } from '../settings-tree.js';
import type { SourceFile } from '../source-file.js';
import { hasStrayEscape } from '../stray-escape.js';
import { settingsOfEntries, textOf, trailingComment, type TextEntry } from './text-settings.js';

const WINDOWS_PATH = /^([A-Za-z]\\?:|\.\.?|%\w+%)\\[^\\]/;
const SEPARATOR = /^[#!]---\s*$/;
const CONDITION = /^spring\.(config\.activate\.|profiles($|\[))/;

/** Java drops a backslash before a character that needs no escape, as in the pattern `\d+`. */
const dropsBackslash = (escaped: string): boolean => escaped.replaceAll(/\\([\\tnrfu:=#! \t]|$)/g, '').includes('\\');

/** Reads a Java .properties file. */
export function readProperties(file: SourceFile, current: Settings): Settings {
  const entries: TextEntry[] = [];
  const { nodes } = parseOrThrow(file);
  refuseProfiles(file, nodes);
  for (const node of nodes) {
    if (node.type !== 'property') continue;
    const position = { line: node.startingLineNumber };
    const key = JSON.stringify(node.key);
    if (/[\u00A0\u200B\uFEFF]/.test(node.escapedKey))
      throw file.error(`the key ${key} contains a no-break or zero-width space; remove it`, position);
    if (node.separatorChar === undefined) {
      const cause = node.escapedValue.includes('=')
        ? `white space ends the key ${file.quote(key)}; write "\\ " to keep it in the key`
        : `the line has no "="; its key is ${file.quote(key)}`;
      file.warn(cause, position);
    }
    if (dropsBackslash(node.escapedKey))
      file.warn(`a backslash is dropped from the key ${key}; double it to keep it`, position);
    const isPath = WINDOWS_PATH.test(node.escapedValue) || hasStrayEscape(node.value);
    // Many files escape their quotes needlessly.
    const isAltered = (): boolean => isPath || dropsBackslash(node.escapedValue.replaceAll(/\\[\\"']/g, ''));
    if (isPath || dropsBackslash(node.escapedValue))
      file.alters(`a backslash starts an escape in the value of ${key}; double it to keep it`, position, isAltered);
    if (node.rawLines.slice(1).some((line) => /^[\w.-]+[ \t]*=/.test(line)))
      file.alters(
        `a backslash joins the next line to the value of ${key}; double it to keep it, or indent that line`,
        position,
      );
    if (/[ \t]$/.test(node.escapedValue.replaceAll(/\\./g, '_')))
      file.warn(`the value of ${key} ends with white space`, position);
    if (/^((["']).*\2|[“”‘’„].*[”’“‘])$/.test(node.value))
      file.warn(`the quotes are part of the value of ${key}`, position);
    const comment = trailingComment(key, node.escapedValue);
    if (comment !== null) file.warn(comment, position);
    if (/^(;|\/\/|\/\*)/.test(node.escapedKey))
      file.warn(`the line is read as the key ${key}; only "#" and "!" start a comment`, position);
    if (node.separatorChar === ':' && node.escapedValue === '')
      file.warn(`${key} is empty and starts no section; write "=" for an empty value`, position);
    if (node.separatorChar === ':' && /^\s*[^\s:]+:[\w.:/-]+[ \t]*=/.test(node.rawLines[0] ?? ''))
      file.warn(`":" ends the key ${key}; write "\\:" to keep it in the key`, position);
    entries.push({ key: node.key, text: node.value, position });
  }
  return settingsOfEntries(file, entries, current);
}

/**
 * Spring's profiles exclude each other, so merging them would be a guess. Without a condition, Spring merges its documents as Java does,
 * to which `#---` is a comment.
 */
function refuseProfiles(file: SourceFile, nodes: Properties['nodes']): void {
  const first = nodes.findIndex(({ type }) => type === 'property');
  const last = nodes.findLastIndex(({ type }) => type === 'property');
  const separator = nodes.slice(first, last).find((node) => node.type === 'comment' && SEPARATOR.test(node.rawLine));
  const condition = nodes.find((node) => node.type === 'property' && CONDITION.test(node.key));
  if (separator?.type === 'comment' && condition?.type === 'property')
    throw file.error(
      `the line starts another document, and ${condition.key} makes one conditional; ${file.advice('import each from its own file')}, or remove the line to merge them`,
      { line: separator.lineNumber },
    );
}

/** Writes ASCII, which readers of UTF-8 and of ISO 8859-1 both understand. */
export const writeProperties = (settings: Settings): string =>
  sortedEntries(settings)
    .map(([key, value]) => `${escapeKey(key, true)}=${escapeValue(textOf(value), true)}\n`)
    .join('');

function parseOrThrow(file: SourceFile): Properties {
  try {
    return new Properties(file.text);
  } catch (error) {
    // The parser's only error is a malformed escape, and it names no line.
    const escapes = [...file.text.matchAll(/^[ \t]*[#!].*|\\(?:u[\da-fA-F]{4}|.)/gm)];
    const malformed = escapes.find(([escape]) => escape === '\\u');
    if (malformed === undefined) throw file.error(String(error));
    throw file.error('\\u must be followed by four hexadecimal digits; write \\\\ for a backslash', malformed.index);
  }
}
