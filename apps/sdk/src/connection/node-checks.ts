import type { Clock } from '../ports/clock.js';
import type { RequestPipeline } from '../requests/request-pipeline.js';
import type { FailoverConnection } from './failover-connection.js';
import { LivenessProbe } from './liveness-probe.js';
import { ServiceCheck } from './service-check.js';

type NodeCheckParts = {
  readonly clock: Clock;
  readonly requests: RequestPipeline;
  readonly connection: FailoverConnection;
  readonly endpointCount: number;
  /** Whether the client relies on messages that the node sends by itself. */
  readonly isListening: () => boolean;
};

/** The two checks that make a client leave its node: one for a node that is silent, and one for a node that cannot serve. */
export function createNodeChecks({ clock, requests, connection, endpointCount, isListening }: NodeCheckParts): {
  readonly probe: LivenessProbe;
  readonly serviceCheck: ServiceCheck;
} {
  const serviceCheck = new ServiceCheck({
    clock,
    requests,
    endpointCount,
    isNeeded: () => connection.isWithFollower,
    failed: (reason) => connection.failOver(reason),
  });
  const probe = new LivenessProbe({
    clock,
    traffic: () => (requests.awaitsAnswers ? 'requests' : isListening() ? 'watches' : 'none'),
    receivedBytes: () => connection.receivedBytes,
    ask: () => {
      void requests.call({ op: 'status' }).catch(() => undefined);
      serviceCheck.run();
    },
    suspect: () => connection.suspect(),
    checked: () => serviceCheck.tick(),
    late: (isLate) => (isLate ? connection.seekOther('no response') : connection.stay()),
    dead: () => connection.failOver('no response'),
  });
  return { probe, serviceCheck };
}
