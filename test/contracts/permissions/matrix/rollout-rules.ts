import { binary, http, rule, type Call, type Rule, type Scene } from './calls.js';

/** No roll-out has it. Access is decided before that matters. */
const id = 1_000_000;
const rollout = { stages: [] };

export function rolloutRules({ name: namespace, lease: own, foreignLease, revision }: Scene): readonly Rule[] {
  const base = `/v1/config/{${namespace}}`;
  const ofInstance = (lease: string): readonly Call[] => [
    binary({ op: 'watchRollouts', lease }),
    binary({ op: 'rolloutAssignments', lease }),
    binary({ op: 'rolloutReport', lease, id, verdict: 'rejected' }),
    binary({ op: 'rolloutHealth', lease, id }),
    binary({ op: 'configReportEnd', lease, reader: 1 }),
  ];
  const report = (lease: string, ...namespaces: string[]): Call =>
    binary({ op: 'configReport', lease, reader: 0, namespaces, path: '', revision });
  const failedStart = (lease: string): Call =>
    binary({ op: 'configStartFailed', lease, namespaces: [namespace], path: '', rejectedRevision: 1, reason: 'no' });
  return [
    rule([], ...ofInstance(own), binary({ op: 'rolloutList' }), http('GET /v1/rollouts')),
    rule(['admin'], ...ofInstance(foreignLease), report(foreignLease, namespace), failedStart(foreignLease)),
    rule(['read config *'], report(own, 'other', namespace)),
    rule(
      ['read config'],
      report(own, namespace),
      failedStart(own),
      binary({ op: 'configStatus', namespace }),
      binary({ op: 'rolloutStatus', namespace }),
      http(`GET ${base}/-/status`),
      http(`GET ${base}/-/rollouts/{${id}}`),
    ),
    rule(
      ['read config', 'write config'],
      binary({ op: 'rolloutStart', namespace, changes: [{ key: 'x', value: Buffer.from('1') }], rollout }),
      http(`POST ${base}/-/rollouts`, { changes: [{ key: 'x', value: 1 }], rollout }),
    ),
    rule(
      ['write config'],
      binary({ op: 'rolloutPromote', namespace, id }),
      binary({ op: 'rolloutAbort', namespace, id }),
      http(`POST ${base}/-/rollouts/{${id}}/promote`),
      http(`POST ${base}/-/rollouts/{${id}}/abort`),
    ),
  ];
}
