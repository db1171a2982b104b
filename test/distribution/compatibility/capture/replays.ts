import type * as Machine from '@latchkey/state-machine';
import { POSTGRES_CLUSTERS } from '../fixture.js';
import { logOfDump, logOfScript, replay, type Replays } from '../log-replay.js';
import { runScripts } from './log-scripts.js';

/** Applies every stored log, and the scripted ones, with the state machine of a release. */
export function captureReplays({ StateMachine, CURRENT_BEHAVIOUR }: typeof Machine): Replays {
  const stores = POSTGRES_CLUSTERS.map((fixtures) => [
    fixtures.name,
    replay(new StateMachine(), logOfDump(fixtures.text('n1.sql'))),
  ]);
  const scripts = runScripts(CURRENT_BEHAVIOUR).map(([name, commands]) => [
    name,
    { commands, state: replay(new StateMachine(), logOfScript(commands)) },
  ]);
  return { stores: Object.fromEntries(stores), scripts: Object.fromEntries(scripts) };
}
