import { isNode, isPair, isScalar, isSeq, visit, type Node } from 'yaml';
import { messageOf } from '@latchkey/text';
import { checkedTree, emptyTree, isTree, type Tree } from '../settings-tree.js';
import type { SourceFile } from '../source-file.js';
import { checkYaml11Value } from './yaml-1-1.js';
import { yamlDocuments, type YamlDocument } from './yaml-documents.js';
import { checkYamlValue, dropBlankSections, namesVariant } from './yaml-pitfalls.js';
import { yamlValue } from './yaml-value.js';

/** Reads YAML 1.2. @param chosen the documents to merge, counted from 1; later ones win */
export function readYaml(file: SourceFile, chosen: readonly number[] | undefined): Tree {
  const documents = yamlDocuments(file);
  // Further documents are usually profiles that exclude each other, so merging them would be a guess.
  if (chosen === undefined && documents[1] !== undefined)
    throw file.error(
      `the file has ${documents.length} YAML documents; ${file.advice('choose one (--documents 1) or merge several in order (--documents 1,2)', 'keep one, or give each a file of its own')}`,
      documents[1].offset,
    );
  let tree = emptyTree();
  for (const number of chosen ?? documents.map(() => 1)) {
    const document = documents[number - 1];
    if (document === undefined) throw file.error(`there is no document ${number}; the file has ${documents.length}`);
    dropBlankSections(document.contents, tree);
    tree = merge(file, tree, treeOf(file, document));
  }
  return tree;
}

function treeOf(file: SourceFile, { contents, offset, isYaml11 }: YamlDocument): Tree {
  if (isNode(contents)) checkNodes(file, contents, isYaml11);
  let root: unknown;
  try {
    root = yamlValue(contents);
  } catch (error) {
    throw file.error(
      `invalid YAML: ${file.quote(messageOf(error), 'an alias or merge key cannot be resolved')}`,
      offset,
    );
  }
  return checkedTree(file, root, offset);
}

const offsetOf = (node: Node): number => node.range?.[0] ?? 0;

/** The keys and positions that lead through these nested nodes. */
const pathOf = (nodes: readonly unknown[]): readonly string[] =>
  nodes.flatMap((node, at) => {
    if (isSeq(node)) return String(node.items.indexOf(nodes[at + 1]));
    return isPair(node) && isScalar(node.key) && node.key.value !== '<<' ? String(node.key.value) : [];
  });

function checkNodes(file: SourceFile, root: Node, isYaml11: boolean): void {
  const anchors = new Set<string | undefined>();
  /** Plain values with an anchor and no alias, such as a password that starts with "&". */
  const unused = new Map<string, readonly [Node, readonly unknown[]]>();
  visit(root, {
    Alias: (_, alias) => {
      unused.delete(alias.source);
      if (!anchors.has(alias.source))
        throw file.error(`the anchor &${file.quote(alias.source)} is not defined`, offsetOf(alias));
    },
    Seq: (_, sequence) => void anchors.add(sequence.anchor),
    Map: (_, map) => {
      anchors.add(map.anchor);
      const names = new Set<unknown>();
      for (const key of map.items.map((pair) => pair.key).filter(isScalar)) {
        if (names.has(key.value)) throw file.error(`duplicate key ${JSON.stringify(key.value)}`, offsetOf(key));
        if (key.type === 'PLAIN' && /^\s/.test(String(key.value)))
          throw file.error('the line is indented with a no-break space; use plain spaces', offsetOf(key));
        if (key.value !== '<<') names.add(key.value);
      }
    },
    Pair: (_, pair, path) => {
      const { key, value } = pair;
      // The rest of a secret would become a key, which no mask can hide.
      if (
        value === null &&
        isScalar(key) &&
        file.hidesValues &&
        /(password|secret|token|key)["']?: +[^\s,{}"']+,$/i.test(
          file.text.slice(Math.max(0, offsetOf(key) - 200), offsetOf(key)),
        )
      )
        throw file.error('a comma ends the value before it; put the whole value in quotes', offsetOf(key));
      // An explicit null would be a node, so this is a bare key in braces, such as a template's `{name}`.
      if (value === null && isScalar(key))
        file.warn(
          `${file.quote(JSON.stringify(key.value))} is read as a key with the value null; add ": " and a value, or put the text in quotes`,
          offsetOf(key),
          pathOf([...path, pair]),
        );
    },
    Scalar: (role, scalar, path) => {
      anchors.add(scalar.anchor);
      if (role === 'key') return;
      if (!namesVariant(scalar, path)) checkYamlValue(file, scalar);
      if (isYaml11) checkYaml11Value(file, scalar);
      file.locate(offsetOf(scalar), () => pathOf([...path, scalar]));
      if (scalar.anchor !== undefined && scalar.type === 'PLAIN')
        unused.set(scalar.anchor, [scalar, [...path, scalar]]);
    },
  });
  for (const [name, [scalar, nodes]] of unused)
    file.warn(
      `&${file.quote(name)} is an anchor and not part of the value; remove it, or put the whole value in quotes`,
      offsetOf(scalar),
      pathOf(nodes),
    );
}

function merge(file: SourceFile, base: Tree, later: Tree): Tree {
  const merged = Object.assign(emptyTree(), base);
  for (const [name, value] of Object.entries(later)) {
    const before = merged[name];
    if (isTree(before) && !isTree(value))
      file.warn(`a later document replaces the whole section ${JSON.stringify(name)}`);
    merged[name] = isTree(before) && isTree(value) ? merge(file, before, value) : value;
  }
  return merged;
}
