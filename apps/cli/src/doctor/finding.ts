import type { Evidence } from './evidence.js';

/** The `check` values of `--json`, which scripts depend on, in the order of the report. */
export const CHECKS = [
  'endpoints',
  'leader',
  'peers',
  'replication',
  'versions',
  'clocks',
  'disk',
  'quota',
  'certificates',
  'access',
  'secrets',
] as const;

export type Check = (typeof CHECKS)[number];

export type Finding = {
  /** `unknown`: the check could not be made. */
  readonly severity: 'error' | 'warning' | 'unknown';
  /** The nodes concerned; empty for an endpoint or the whole cluster. */
  readonly nodes: readonly string[];
  readonly message: string;
  readonly action: string;
};

const withSeverity =
  (severity: Finding['severity']) =>
  (nodes: readonly string[], message: string, action: string): Finding => ({ severity, nodes, message, action });

export const error = withSeverity('error');
export const warning = withSeverity('warning');
export const unknown = withSeverity('unknown');

/** One finding for each warning of a node that has one of `codes`. */
export function findingsOfWarnings(
  { nodes }: Pick<Evidence, 'nodes'>,
  codes: readonly string[],
  { severity, action }: Pick<Finding, 'severity' | 'action'>,
): Finding[] {
  return nodes.flatMap(({ status: { nodeId, warnings = [] } }) =>
    warnings
      .filter(({ code }) => codes.includes(code))
      .map(({ message }) => ({ severity, nodes: [nodeId], message: `${nodeId}: ${message}`, action })),
  );
}
