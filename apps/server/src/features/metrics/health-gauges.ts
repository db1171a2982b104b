import type { StandbyStatus, StatusResult } from '@latchkey/contracts';
import { Gauge, type Registry } from 'prom-client';

const WARNING_CODES = [
  'NO_AUTHENTICATION',
  'CERTIFICATE_EXPIRING',
  'TLS_FILES_REFUSED',
  'TRUST_FILE_REFUSED',
  'ISSUER_UNREACHABLE',
  'STORE_FAILING',
  'STORE_CORRUPT',
  'DURABILITY_WAIVED',
  'STATE_DIFFERS',
  'SECRETS_UNREADABLE',
  'ENCRYPTION_KEYS_DIFFER',
  'SECRET_FILE_LOST',
];

export type ObservedHealth = Pick<
  StatusResult,
  'nodeId' | 'leaderId' | 'version' | 'members' | 'warnings' | 'standby'
> & {
  readonly isReady: boolean;
};

const gaugesIn =
  (registry: Registry) =>
  (name: string, help: string, ...labelNames: string[]): Gauge =>
    new Gauge({ name, help, labelNames, registers: [registry] });

export function addReadinessGauges(
  registry: Registry,
  seen: { readonly isReady: boolean; readonly hasLeader: boolean },
): void {
  const gauge = gaugesIn(registry);
  gauge('latchkey_ready', '1 while /readyz returns 200').set(Number(seen.isReady));
  gauge('latchkey_has_leader', '1 while this node knows a leader').set(Number(seen.hasLeader));
  gauge('latchkey_time_seconds', 'Wall clock of this node, in seconds since 1970').setToCurrentTime();
}

export function addActiveGauge(registry: Registry, isActive: boolean): void {
  gaugesIn(registry)('latchkey_standby_active', '1 while this process serves, 0 while it does not').set(
    Number(isActive),
  );
}

/** Gauges that let alert rules work without knowing the size of the cluster. */
export function addHealthGauges(registry: Registry, seen: ObservedHealth): void {
  const gauge = gaugesIn(registry);
  addReadinessGauges(registry, { isReady: seen.isReady, hasLeader: seen.leaderId !== null });
  if (seen.standby !== undefined) addStandbyGauges(registry, seen.standby, seen.isReady);
  gauge('latchkey_build_info', 'Always 1', 'node_id', 'version').labels(seen.nodeId, seen.version).set(1);
  const warnings = gauge('latchkey_warning', '1 while /v1/status has a warning with this code', 'code');
  for (const code of WARNING_CODES) warnings.labels(code).set(0);
  for (const { code } of seen.warnings ?? []) warnings.labels(code).set(1);
  const peers = gauge('latchkey_peer_connected', '1 while this node is connected to the peer', 'peer');
  for (const { id, connected } of seen.members) if (id !== seen.nodeId) peers.labels(id).set(Number(connected));
}

function addStandbyGauges(registry: Registry, standby: StandbyStatus, isServing: boolean): void {
  addActiveGauge(registry, isServing);
  // A process that is cut off knows nothing current about the others.
  if (!isServing) return;
  const gauge = gaugesIn(registry);
  const live = standby.processes.filter(({ liveness }) => liveness === 'live');
  const unlinked = live.filter(({ reachesActive }) => !reachesActive);
  const versions = new Set(live.map(({ version }) => version));
  gauge('latchkey_standby_tolerated_failures', 'Processes that can fail').set(standby.toleratedProcessFailures);
  gauge('latchkey_standby_unlinked_processes', 'Standbys that cannot reach this process').set(unlinked.length);
  gauge('latchkey_standby_builds', 'Different versions among the live processes').set(versions.size);
  gauge('latchkey_standby_takeover_size_ratio', 'Above 1, a takeover makes calls wait over 2.5 s').set(
    standby.takeoverSize.ratio,
  );
}
