// Before any decorated class is loaded: the build does not keep the order of static imports.
import 'reflect-metadata';
import { startTuned } from './heap-growth.js';
import { keepAllocatorFromChildren } from './own-allocator.js';

keepAllocatorFromChildren(process.env);
await startTuned(async () => {
  const { runNode } = await import('./run-node.js');
  return runNode();
});
