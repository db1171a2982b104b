import { Document, Scalar } from 'yaml';
import { isTree, type Tree } from '../settings-tree.js';

const INDENT = '  ';
const MAX_IMPLICIT_KEY_CHARACTERS = 1_024;
const UNPRINTABLE = /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g;
const NEEDS_DOUBLE_QUOTES = /[^\S ]|^<<$|^=$|^\d{4}-\d\d?-\d\d?[Tt ]/;

type Place = 'value' | 'key' | 'topKey';

/**
 * Writes block YAML that means the same in YAML 1.1, which PyYAML reads. The library formats only one scalar at a time, because its nodes
 * for a whole namespace would not fit in memory.
 */
export function writeYaml(tree: Tree): string {
  const document = new Document(null, { compat: 'yaml-1.1' });
  const spell = (value: unknown, place: Place): string => literalOf(value) ?? spelledIn(document, value, place);

  /** The first line is not indented. */
  const blockOf = (value: unknown, indent: string): string => {
    if (!isBlock(value)) return spell(value, 'value');
    const inner = indent + INDENT;
    if (Array.isArray(value)) return value.map((item) => `- ${blockOf(item, inner)}`).join(`\n${indent}`);
    const lines = Object.entries(value).map(([name, member]) => {
      const key = spell(name, indent === '' ? 'topKey' : 'key');
      if (key.length > MAX_IMPLICIT_KEY_CHARACTERS) return `? ${key}\n${indent}: ${blockOf(member, inner)}`;
      return `${key}:${isBlock(member) ? `\n${inner}` : ' '}${blockOf(member, inner)}`;
    });
    return lines.join(`\n${indent}`);
  };
  return `${blockOf(tree, '')}\n`;
}

const isBlock = (value: unknown): value is object =>
  Array.isArray(value) ? value.length > 0 : isTree(value) && Object.keys(value).length > 0;

const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** Null for text that the library may leave without quotes. */
function literalOf(value: unknown): string | null {
  // YAML 1.1 takes `1e-7` for text.
  if (typeof value !== 'string') return JSON.stringify(value).replace(/^(-?\d)e/, '$1.0e');
  if (!NEEDS_DOUBLE_QUOTES.test(value) && value.search(UNPRINTABLE) === -1) return null;
  return JSON.stringify(value).replaceAll(UNPRINTABLE, escaped);
}

/** Has the library format a string in its position, because text such as `---` needs quotes only in some positions. */
function spelledIn(document: Document, text: unknown, place: Place): string {
  const scalar = new Scalar(text);
  const map = new Map([[scalar, 0]]);
  document.contents = document.createNode(place === 'topKey' ? map : [place === 'key' ? map : scalar]);
  const written = document.toString({ lineWidth: 0, doubleQuotedAsJSON: true });
  const line = place === 'topKey' ? written : written.slice('- '.length);
  return place === 'value' ? line.slice(0, -1) : line.replace(/^\? /, '').replace(/(\n *)?: 0\n$/, '');
}
