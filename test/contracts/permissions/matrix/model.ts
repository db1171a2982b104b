import type { Grant } from '@latchkey/contracts';

/** A permission on a kind of resource. */
export type Right =
  | `${'read' | 'write'} ${'key' | 'config' | 'lock' | 'election'}`
  | 'reveal config'
  | 'plan config'
  | 'lock lock'
  | 'lock election';

/** A right on the case's target or, with ` *`, on other names too. `nothing` is for public routes, `connection` for ending what a socket began. */
export type Requirement = Right | `${Right} *` | 'admin' | 'nothing' | 'connection';

export type Caller = {
  readonly name: string;
  readonly credential: 'valid' | 'revoked' | 'none';
  readonly rights: readonly (Right | 'admin')[];
  /** What the rights are granted on. */
  readonly scope: 'app' | '*';
  /** What the requests are about. */
  readonly target: 'app' | 'app2';
};

export type Verdict = 'allowed' | 'UNAUTHENTICATED' | 'PERMISSION_DENIED';

const READS: readonly Right[] = ['read key', 'read config', 'read lock', 'read election'];
const RIGHTS: readonly Right[] = [
  ...READS,
  'write key',
  'write config',
  'write lock',
  'write election',
  'reveal config',
  'plan config',
  'lock lock',
  'lock election',
];
const INCLUDES: Readonly<Partial<Record<string, Right>>> = {
  'reveal config': 'read config',
  'plan config': 'read config',
  'lock lock': 'read lock',
  'write lock': 'read lock',
  'lock election': 'read election',
  'write election': 'read election',
};

const caller = (name: string, rights: Caller['rights'], others: Partial<Caller> = {}): Caller => ({
  name,
  rights,
  credential: 'valid',
  scope: 'app',
  target: 'app',
  ...others,
});

export const CALLERS: readonly Caller[] = [
  caller('anonymous', [], { credential: 'none' }),
  caller('revoked-while-connected', ['admin'], { credential: 'revoked' }),
  caller('no-grants', []),
  ...RIGHTS.map((right) => caller(right.replace(' ', '-'), [right])),
  caller('editor', ['read config', 'write config']),
  caller('owner', RIGHTS),
  caller('neighbour', RIGHTS, { target: 'app2' }),
  caller('all-keys', ['read key', 'write key'], { scope: '*' }),
  caller('all-reads', READS, { scope: '*' }),
  caller('all-but-admin', RIGHTS, { scope: '*' }),
  caller('operator', ['admin']),
];

/** The rules of docs/reference/permissions.md, by names alone: it shares no code with the node and knows nothing of key ranges. */
export function verdictOf(
  { credential, rights, scope, target }: Caller,
  requirements: readonly Requirement[],
): Verdict {
  if (requirements.includes('nothing')) return 'allowed';
  if (requirements.includes('connection') && credential !== 'none') return 'allowed';
  if (credential !== 'valid') return 'UNAUTHENTICATED';
  const held = rights.flatMap((right) => [right, INCLUDES[right]]);
  if (held.includes('read config') && held.includes('write config')) held.push('plan config');
  const isMet = (required: Requirement): boolean =>
    held.some(
      (right) => (required === right && scope === target) || (scope === '*' && required.replace(' *', '') === right),
    );
  return rights.includes('admin') || requirements.every(isMet) ? 'allowed' : 'PERMISSION_DENIED';
}

export const grantsOf = ({ rights, scope }: Pick<Caller, 'rights' | 'scope'>): readonly Grant[] =>
  rights.map((right) => {
    const [permission, resource] = right.split(' ');
    const name = resource === 'key' && scope !== '*' ? `${scope}/` : scope;
    return (right === 'admin' ? { permission } : { permission, resource, name }) as Grant;
  });

/** A caller with just these requirements, then for each of them one with every right that does not give it. */
export function borderCallersOf(requirements: readonly Requirement[]): readonly [Caller, ...Caller[]] {
  const unique = [...new Set(requirements)];
  const rights = unique.map((each) => each.replace(' *', '') as Right);
  const lacking = unique.map((missing) =>
    caller(
      `lacking ${missing}`,
      RIGHTS.filter(
        (right) =>
          right !== missing && INCLUDES[right] !== missing && !(missing === 'plan config' && right === 'write config'),
      ),
      { scope: missing.endsWith('*') ? 'app' : '*' },
    ),
  );
  return [caller('least', rights, { scope: unique.some((each) => each.endsWith('*')) ? '*' : 'app' }), ...lacking];
}
