import type { Steps } from '@latchkey/scheduler';
import { endOfString } from './json-outline.js';

/** `JSON.parse` needs a few milliseconds for this much of the densest text. */
const PIECE_CHARACTERS = 32 * 1024;
const BLANK = /^[ \t\n\r]*$/;
const LEADING_COMMA = /^[ \t\n\r]*,/;

/** A list or object that is too large for one piece. `from` is where its text has not been parsed yet. */
type Open = { readonly value: unknown[] | Record<string, unknown>; from: number; hasMembers: boolean };

/**
 * `JSON.parse` with breaks. It cuts large lists and objects between their members, and `JSON.parse` does the rest, so both accept the
 * same texts and give the same values.
 * @param check called with each piece before it is parsed
 * @throws SyntaxError
 */
export function* parseInSteps(
  text: string,
  check: (piece: string) => void,
  pieceCharacters: number = PIECE_CHARACTERS,
): Steps<unknown> {
  return yield* new Parser(text, check).parse(pieceCharacters);
}

class Parser {
  /**
   * For each nesting level around the position, where it opens and where its last comma is (its start, if it has none).
   * Level 0 is an implicit list around the text.
   */
  private readonly starts = [-1];
  private readonly commas = [-1];
  private readonly root: unknown[] = [];
  /** The outer levels that have been cut so far. */
  private readonly open: Open[] = [{ value: this.root, from: 0, hasMembers: false }];

  constructor(
    private readonly text: string,
    private readonly check: (piece: string) => void,
  ) {}

  *parse(pieceCharacters: number): Steps<unknown> {
    const { text, starts, commas } = this;
    for (let index = 0, cutAt = 0; index < text.length; index += 1) {
      const character = text[index];
      if (character === '"') index = endOfString(text, index);
      else if (character === ',') commas[commas.length - 1] = index;
      else if (character === '[' || character === '{') {
        starts.push(index);
        commas.push(index);
      } else if (character === ']' || character === '}') this.close(index);
      if (index - cutAt < pieceCharacters) continue;
      cutAt = index;
      yield* this.cut();
    }
    if (starts.length > 1) throw invalid();
    this.parseMembers(this.innermost, text.length);
    if (this.root.length !== 1) throw invalid();
    return this.root[0];
  }

  private get innermost(): Open {
    const open = this.open.at(-1);
    if (open === undefined) throw invalid();
    return open;
  }

  private close(index: number): void {
    if (this.open.length === this.starts.length) {
      const closed = this.innermost;
      if (this.open.length === 1 || Array.isArray(closed.value) !== (this.text[index] === ']')) throw invalid();
      this.parseMembers(closed, index);
      this.open.pop();
      this.innermost.from = index + 1;
    }
    this.starts.pop();
    this.commas.pop();
  }

  /** Parses every member that is complete, at all levels. */
  private *cut(): Steps {
    for (let level = this.open.length - 1; ; level += 1) {
      const parent = this.innermost;
      const comma = this.commas[level] ?? -1;
      if (comma >= parent.from) {
        this.parseMembers(parent, comma);
        if (!parent.hasMembers) throw invalid();
      }
      const start = this.starts[level + 1];
      if (start === undefined) return yield;
      this.openChild(parent, start);
      yield 1;
    }
  }

  /** A null stands in for the child, so that `JSON.parse` checks what leads up to it and reads its name. */
  private openChild(parent: Open, start: number): void {
    const value = this.text[start] === '[' ? [] : {};
    const head = this.parsePiece(parent, `${this.text.slice(parent.from, start)} null`);
    const [name = ''] = Object.keys(head);
    if (Array.isArray(parent.value)) parent.value.push(value);
    else setField(parent.value, name, value);
    parent.hasMembers = true;
    this.open.push({ value, from: start + 1, hasMembers: false });
  }

  private parseMembers(parent: Open, end: number): void {
    const piece = this.text.slice(parent.from, end);
    parent.from = end;
    if (BLANK.test(piece)) return;
    const members = this.parsePiece(parent, piece);
    parent.hasMembers = true;
    if (Array.isArray(parent.value)) for (const member of Object.values(members)) parent.value.push(member);
    else for (const [name, member] of Object.entries(members)) setField(parent.value, name, member);
  }

  private parsePiece({ value, hasMembers }: Open, piece: string): object {
    if (hasMembers !== LEADING_COMMA.test(piece)) throw invalid();
    const members = hasMembers ? piece.slice(piece.indexOf(',') + 1) : piece;
    if (BLANK.test(members)) throw invalid();
    this.check(members);
    try {
      return JSON.parse(Array.isArray(value) ? `[${members}]` : `{${members}}`);
    } catch {
      // Its message would give a position within the piece.
      throw invalid();
    }
  }
}

function setField(fields: Record<string, unknown>, name: string, value: unknown): void {
  if (name !== '__proto__') fields[name] = value;
  else Object.defineProperty(fields, name, { value, enumerable: true, configurable: true, writable: true });
}

const invalid = (): SyntaxError => new SyntaxError('is not valid JSON');
