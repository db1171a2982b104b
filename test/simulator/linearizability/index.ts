export { checkByRevision } from './check-by-revision.js';
export type { AppliedWrite, Ending, History, Operation, WriteOperation } from './history.js';
export { checkLocksBySearch } from './lock-model.js';
export type { LockOperation } from './lock-model.js';
export { checkRegistersBySearch } from './register-model.js';
