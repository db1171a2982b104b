import { addCost, functionName, totalOf, type Costs } from './costs.js';

type NameOfAddress = (address: number) => string | undefined;

/** Names compiled JavaScript from the file that `node --perf-basic-prof` writes. */
export function readPerfMap(text: string): NameOfAddress {
  const lines = text.matchAll(/^(?:0x)?(\w+) (\w+) (?:JS:[*^+]'?(.*) (\S+):\d+:\d+|(RegExp.*))$/gm);
  const ranges = [...lines].map(([, start = '', size = '', name = '', file = '', pattern]) => ({
    start: Number.parseInt(start, 16),
    size: Number.parseInt(size, 16),
    name: pattern ?? functionName(name, file),
  }));
  const names = new Map<number, string>();
  // Code is aligned, and later code may take the place of earlier code.
  const slotOf = (address: number): number => Math.floor(address / 32);
  for (const { start, size, name } of ranges)
    for (let slot = slotOf(start); slot <= slotOf(start + size - 1); slot += 1) names.set(slot, name);
  return (address) => names.get(slotOf(address));
}

/**
 * The instructions of each function, without those of its callees. The dump must be uncompressed, with addresses and no lines.
 * @throws Error if they do not add up to the dump's own total
 */
export function readDump(text: string, nameOf: NameOfAddress): Costs {
  const costs: Costs = {};
  let symbol = '';
  let isCall = false;
  for (const line of text.split('\n')) {
    if (line.startsWith('fn=')) symbol = line.slice(3).replace(/(\((?!anonymous).*|'\d+)$/, '');
    else if (line.startsWith('0x') && !isCall) {
      const [address, count] = line.split(' ');
      addCost(costs, symbol.startsWith('0x') ? (nameOf(Number(address)) ?? '(unnamed)') : symbol, Number(count));
    }
    isCall = line.startsWith('calls=');
  }
  const total = Number(/^totals: (\d+)/m.exec(text)?.[1]);
  if (totalOf(costs) !== total || total === 0) throw new Error("Callgrind's dump is empty or incomplete");
  return costs;
}
