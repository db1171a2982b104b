// Before any decorated class is loaded: the build does not keep the order of static imports.
import 'reflect-metadata';
import { constants } from 'node:os';
import { enableCompileCache, saveCompileCache } from '@latchkey/compile-cache';
import { shrinkHeapOnceQuiet, startTuned } from './heap-growth.js';

// A signal without a handler does not end process 1, which a node is under a command that replaces the image's entry point.
const signals: readonly NodeJS.Signals[] = process.pid === 1 ? ['SIGTERM', 'SIGINT'] : [];
const abandonStart = (signal: NodeJS.Signals): never => process.exit(128 + constants.signals[signal]);
for (const signal of signals) process.on(signal, abandonStart);

enableCompileCache(new URL(import.meta.url));
await startTuned(async () => {
  const { runNode } = await import('./run-node.js');
  return runNode();
});
for (const signal of signals) process.off(signal, abandonStart);
saveCompileCache();
void shrinkHeapOnceQuiet();
