// @module-tag postgres
import {
  delayedResponseChecks,
  interruptedPersistChecks,
  logStoreChecks,
  registerConformance,
} from '@latchkey/conformance';
import { describe, it } from 'vitest';
import { delayablePostgresPlace, postgresPlace, type Interruption } from './postgres-place.js';

const runner = { describe, it };
const placeWith = (interruption?: Interruption) => async () => {
  const { open, dispose, interruptNext } = await postgresPlace(interruption);
  return { open: async () => (await open()).logStore, dispose, interruptNextPersist: interruptNext };
};

registerConformance(runner, 'log store contract: Postgres', logStoreChecks, placeWith());
const interrupted = 'log store contract, interrupted persists: Postgres';
registerConformance(runner, `${interrupted}, answer lost`, interruptedPersistChecks, placeWith(1));
registerConformance(runner, `${interrupted}, session ended`, interruptedPersistChecks, placeWith('sessionsEnded'));
registerConformance(
  runner,
  'log store contract, delayed responses: Postgres',
  delayedResponseChecks,
  delayablePostgresPlace,
);
