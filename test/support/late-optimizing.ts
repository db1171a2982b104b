/**
 * Flags that make Node 20 optimize only the hottest functions. In a process that lives for seconds, its optimizing compiler
 * otherwise takes more CPU time than it saves. Later versions have a cheaper compiler for such code, and lack the flag.
 */
export const LATE_OPTIMIZING: readonly string[] = process.versions.node.startsWith('20.')
  ? ['--interrupt-budget=1000000']
  : [];
