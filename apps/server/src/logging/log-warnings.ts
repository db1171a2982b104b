import type { NodeStatus, PartLogger } from '@latchkey/node-service';

const POLL_INTERVAL_MS = 1_000;

/** Logs each warning of the node's status once, when it appears, until the returned function is called. */
export function logWarnings(status: NodeStatus, log: PartLogger): () => void {
  let logged = new Set<string>();
  const timer = setInterval(() => {
    const warnings = status.warnings();
    for (const { code, message } of warnings) if (!logged.has(message)) log.warn(message, { code });
    logged = new Set(warnings.map(({ message }) => message));
  }, POLL_INTERVAL_MS).unref();
  return () => clearInterval(timer);
}
