// Before any decorated class is loaded: the build does not keep the order of static imports.
import 'reflect-metadata';
import { startTuned } from './heap-growth.js';

await startTuned(async () => {
  const { runNode } = await import('./run-node.js');
  return runNode();
});
