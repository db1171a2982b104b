import { Composer, isCollection, isPair, isScalar, Parser, type CST, type YAMLError } from 'yaml';
import { differsInYaml11 } from './yaml-1-1.js';
import { needsCheck } from './yaml-pitfalls.js';

export const YAML_OPTIONS = {
  schema: 'core',
  merge: true,
  stringKeys: true,
  resolveKnownTags: false,
  prettyErrors: false,
  // The parser's check for duplicate keys takes quadratic time.
  uniqueKeys: false,
} as const;

/** The parser may still change the last items of an open collection. */
const OPEN_ITEMS = 2;
/** Starts a placeholder. No file has this character. */
const MARK = '\0';

type Collection = CST.BlockMap | CST.BlockSequence | CST.FlowCollection;

/**
 * Composes the finished items of a collection while it is parsed, and leaves one placeholder for their tokens. Otherwise
 * 10,000 settings of seven fields each exceed the smallest heap of a child process, 128 MiB.
 */
export class YamlChunks {
  /** The first error or warning of a chunk. */
  problem: YAMLError | undefined;
  /** The file has declared YAML 1.1, so more scalars need a check. */
  hasYaml11: boolean = false;
  /** The items that each placeholder stands for. */
  private readonly taken = new Map<string, unknown[]>();
  private count = 0;

  takeFrom(open: Collection, directives: readonly CST.Token[]): void {
    const items: CST.CollectionItem[] = open.items;
    const count = items.length - OPEN_ITEMS;
    if (count < 2 || this.problem !== undefined) return;
    const [document] = new Composer(YAML_OPTIONS).compose([...directives, ...documentOf(open, items.slice(0, count))]);
    this.problem = document?.errors[0] ?? document?.warnings[0];
    if (this.problem !== undefined || !isCollection(document?.contents)) return;
    const name = MARK + String((this.count += 1));
    this.taken.set(name, this.leanItems(document.contents.items));
    const next = items[count];
    const endOffset = (next?.start[0] ?? next?.key ?? next?.sep?.[0] ?? next?.value)?.offset ?? open.offset;
    items.splice(0, count, placeholder(open, name, endOffset));
  }

  /** Puts the chunks back in place of their placeholders, and drops what is not needed. Changes the node. */
  lean(node: unknown): unknown {
    if (isScalar(node))
      return node.anchor !== undefined || needsCheck(node) || (this.hasYaml11 && differsInYaml11(node))
        ? node
        : node.value;
    if (isPair(node))
      Object.assign(node, { key: isScalar(node.key) ? node.key : this.lean(node.key), value: this.lean(node.value) });
    else if (isCollection(node)) Object.assign(node, { items: this.leanItems(node.items), range: undefined });
    return node;
  }

  private leanItems(items: readonly unknown[]): unknown[] {
    const [first] = items;
    const value = isPair(first) ? first.value : first;
    const name = isScalar(value) && value.type === 'PLAIN' ? (value.source ?? '') : '';
    const earlier = this.taken.get(name);
    if (earlier === undefined) return items.map((item) => this.lean(item));
    this.taken.delete(name);
    for (const item of items.slice(1)) earlier.push(this.lean(item));
    return earlier;
  }
}

const sourceToken = (
  type: CST.SourceToken['type'],
  source: string,
  { offset, indent }: Collection,
): CST.SourceToken => ({
  type,
  source,
  offset,
  indent,
});

/** Wraps the items in a document. A parser must close the collection, because only that completes the items of a flow sequence. */
function documentOf(open: Collection, items: CST.CollectionItem[]): Iterable<CST.Token> {
  const start = [sourceToken('doc-start', '---', open), sourceToken('newline', '\n', open)];
  const chunk = Object.assign({ ...open }, { items });
  if (chunk.type === 'flow-collection') {
    // YAML allows only the last item to be empty. The extra comma keeps the chunk's last item from counting as that one.
    items.push({ start: [sourceToken('comma', ',', open)] });
    const isMap = chunk.start.type === 'flow-map-start';
    chunk.end = [isMap ? sourceToken('flow-map-end', '}', open) : sourceToken('flow-seq-end', ']', open)];
  }
  const parser = new Parser();
  parser.stack.push({ type: 'document', offset: open.offset, start }, chunk);
  return parser.end();
}

/** Creates the item that replaces a chunk. It ends where the next item starts, because the library measures a key's length from there. */
function placeholder(open: Collection, name: string, endOffset: number): CST.CollectionItem {
  const { offset, indent } = open;
  const value: CST.FlowScalar = { type: 'scalar', source: name, offset: endOffset - name.length, indent };
  if (open.type === 'block-seq') return { start: [sourceToken('seq-item-ind', '-', open)], value };
  if (open.type === 'flow-collection' && open.start.type === 'flow-seq-start') return { start: [], value };
  const key: CST.FlowScalar = { type: 'scalar', source: MARK, offset, indent };
  return { start: [], key, sep: [sourceToken('map-value-ind', ':', open)], value };
}
