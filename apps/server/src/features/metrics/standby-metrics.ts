import { Registry } from 'prom-client';
import { addActiveGauge, addReadinessGauges } from './health-gauges.js';
import { addProcessUsage } from './metrics.js';

/** The metrics of a process that does not serve. No token can be checked while none serves, so they hold no name, version or data. */
export function standbyMetrics(isReady: boolean): Promise<string> {
  const registry = new Registry();
  // A standby is ready while an active process takes its clients.
  addReadinessGauges(registry, { isReady, hasLeader: isReady });
  addActiveGauge(registry, false);
  addProcessUsage(registry);
  return registry.metrics();
}
