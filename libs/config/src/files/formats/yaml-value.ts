import { isAlias, isMap, isNode, isScalar, isSeq, type YAMLMap } from 'yaml';
import { MAX_EXPANDED_CHARACTERS } from '../limits.js';
import { emptyTree, isTree, type Tree } from '../settings-tree.js';

/**
 * The value of a node whose keys are text and whose aliases are defined. An alias shares the value of its anchor, so the result may be circular.
 * The library's `toJS` searches the document again for each alias, and converts the source of each merge again.
 * @throws Error
 */
export function yamlValue(root: unknown): unknown {
  const anchors = new Map<string, unknown>();
  let mergedCount = 0;

  const valueOf = (node: unknown): unknown => {
    if (isAlias(node)) return anchors.get(node.source);
    if (!isNode(node)) return node;
    const list: unknown[] | null = isSeq(node) ? node.items.slice() : null;
    const tree = isMap(node) ? emptyTree() : null;
    const value = isScalar(node) ? node.value : (tree ?? list);
    if (node.anchor !== undefined) anchors.set(node.anchor, value);
    if (list !== null) for (const [index, item] of list.entries()) list[index] = valueOf(item);
    if (isMap(node) && tree !== null) fill(tree, node);
    return value;
  };

  const fill = (tree: Tree, { items }: YAMLMap): void => {
    for (const { key, value } of items) {
      const name = valueOf(key);
      if (isMergeKey(key)) for (const source of [valueOf(value)].flat()) merge(tree, source);
      else tree[typeof name === 'string' ? name : ''] = valueOf(value);
    }
  };

  const merge = (tree: Tree, source: unknown): void => {
    if (!isTree(source)) throw new Error('Merge sources must be maps or map aliases');
    mergedCount += 1;
    for (const name in source) {
      mergedCount += 1 + name.length;
      if (!(name in tree)) tree[name] = source[name];
    }
    if (mergedCount > MAX_EXPANDED_CHARACTERS)
      throw new Error(`the merge keys expand to more than ${MAX_EXPANDED_CHARACTERS} characters`);
  };

  return valueOf(root);
}

const isMergeKey = (key: unknown): boolean =>
  isScalar(key) && (typeof key.value === 'symbol' || (key.value === '<<' && key.type === 'PLAIN'));
