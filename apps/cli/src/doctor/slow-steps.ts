import type { TimedStep } from '@latchkey/network';
import type { Evidence } from './evidence.js';
import { unknown, type Finding } from './finding.js';

const SLOW_STEP_MS = 900;

const ACTIONS: Partial<Record<TimedStep['step'], string>> = {
  lookup: 'Check the name servers of this host, as in /etc/resolv.conf: the first one may be down.',
  connection: 'Check --endpoints, that the host is up, and the network and firewalls on the way to it.',
  tls: 'Check the delay and packet loss on the way to the node, and that it is neither paused nor short of CPU.',
};

/** Returns null unless this is a slow step of connecting. */
export function actionForSlowStep(slowest: TimedStep | undefined): string | null {
  return slowest === undefined || slowest.durationMs < SLOW_STEP_MS ? null : (ACTIONS[slowest.step] ?? null);
}

/** The cause may lie with this host alone, so these findings do not change the exit code. */
export function checkSlowSteps(visits: Evidence['visits']): Finding[] {
  return visits.flatMap(({ endpoint, slowest }) => {
    const action = actionForSlowStep(slowest);
    if (slowest === undefined || action === null) return [];
    return unknown(
      [],
      `${endpoint} responds, but ${slowest.name} took ${slowest.durationMs} ms from this host`,
      action,
    );
  });
}
