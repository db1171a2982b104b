import { CORES } from '../client-internals.js';
import type { Latchkey } from '../latchkey.js';

/** Ends the client's session under its running functions, which `close()` would wait for. */
export async function endAbruptly(client: Latchkey): Promise<void> {
  await CORES.get(client)?.close();
}
