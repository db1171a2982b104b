import type { ClientRequest, OperationName, RequestOf, WireRange } from '@latchkey/contracts';
import { ADMIN_ONLY, leaseId, leaseNeed, prefixRange, queueNeed, type Need } from '@latchkey/state-machine';
import { settingKey } from '../config/config-command.js';
import { bytesOfText, rangeOfWire } from '../wire/key-text.js';
import type { WriteRequest } from '../wire/write-request.js';

/** The other requests become one command each, and have their rules in `needsOfCommand`. */
export type RuledRequest = Exclude<ClientRequest, WriteRequest>;
type RuledName = Exclude<OperationName, WriteRequest['op']>;
type Rules = { readonly [Name in RuledName]: (request: RequestOf<Name>) => readonly Need[] };

const anyIdentity = (): readonly Need[] => [];
const read = (range: WireRange): readonly Need[] => [{ permission: 'read', range: rangeOfWire(range) }];
const ownLease = (id: string): readonly Need[] => [leaseNeed(leaseId(id))];
const onNamespace = (namespace: string, ...permissions: readonly ('read' | 'write' | 'reveal')[]): readonly Need[] =>
  permissions.map((permission) => ({ permission, range: prefixRange(settingKey(namespace)) }));

/** The response shows the values that are replaced. */
const plannedChange = ({ namespace, dryRun }: RequestOf<'configImport' | 'configRollback'>): readonly Need[] =>
  dryRun === true ? onNamespace(namespace, 'read') : onNamespace(namespace, 'read', 'write');

const RULES: Rules = {
  get: ({ key }) => read({ key }),
  history: ({ key }) => read({ key }),
  range: ({ range }) => read(range),
  watch: ({ range }) => read(range),
  leaseKeepAlive: ({ id }) => ownLease(id),
  leaseInfo: ({ id }) => ownLease(id),
  watchEvictions: ({ lease }) => ownLease(lease),
  lockInspect: ({ space, name }) => [queueNeed('read', space, bytesOfText(name))],
  lockHistory: ({ name }) => [queueNeed('read', 'locks', bytesOfText(name))],
  // `LocalReads` filters these two.
  leaseList: anyIdentity,
  lockList: anyIdentity,
  configDiff: ({ namespace }) => onNamespace(namespace, 'read'),
  configSchemas: ({ namespace }) => onNamespace(namespace, 'read'),
  configExport: ({ namespace, reveal }) => onNamespace(namespace, reveal === true ? 'reveal' : 'read'),
  configReveal: ({ namespace }) => onNamespace(namespace, 'reveal'),
  configImport: plannedChange,
  configRollback: plannedChange,
  // Whether a pattern is accepted tells something about the secrets under it.
  configSetSchema: ({ namespace }) => onNamespace(namespace, 'write', 'reveal'),
  secretKeys: () => ADMIN_ONLY,
  secretReencrypt: () => ADMIN_ONLY,
  status: anyIdentity,
  // These two only end what the same connection began.
  cancel: anyIdentity,
  unwatch: anyIdentity,
};

const applyRule = <Name extends RuledName>(op: Name, request: RequestOf<Name>): readonly Need[] => RULES[op](request);

export const needsOfRequest = (request: RuledRequest): readonly Need[] => applyRule(request.op, request);
