// @module-tag postgres
import { checkpointStoreChecks, interruptedCheckpointChecks, registerConformance } from '@latchkey/conformance';
import { describe, it } from 'vitest';
import { postgresPlace } from './postgres-place.js';

const runner = { describe, it };
registerConformance(runner, 'checkpoint store contract: Postgres', checkpointStoreChecks, () => postgresPlace());

const INTERRUPTIONS = { 'first answer lost': 1, 'second answer lost': 2, 'sessions ended': 'sessionsEnded' } as const;
for (const [name, interruption] of Object.entries(INTERRUPTIONS)) {
  const title = `checkpoint store contract, interruptions: Postgres, ${name}`;
  registerConformance(runner, title, interruptedCheckpointChecks, () => postgresPlace(interruption));
}
