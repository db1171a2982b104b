import type { ClientRequest } from '@latchkey/contracts';
import { expect } from 'vitest';
import { binary, type Call, type Scene } from './calls.js';
import { CLUSTER_RULES } from './cluster-rules.js';
import { configReadRules, configWriteRules } from './config-rules.js';
import type { Fronts } from './fronts.js';
import { keyRules, OPEN_RANGES } from './key-rules.js';
import { leaseRules, lockRules } from './lock-rules.js';
import type { Requirement } from './model.js';
import { rolloutRules } from './rollout-rules.js';

export const TOKEN = 'the-bootstrap-token-of-this-cluster';
export const SECRET = 'plain-text-of-the-secret';
export const GRANT = { op: 'leaseGrant', ttlMs: 3_600_000 } as const;
export const SECURED = {
  LATCHKEY_BOOTSTRAP_TOKEN: TOKEN,
  LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 1).toString('base64')}`,
};

export type Row = { readonly call: Call; readonly requires: readonly Requirement[] };
type Result = { readonly id: string; readonly fencingToken: number; readonly revision: number };

export const rowsOf = (scene: Scene): readonly Row[] =>
  [
    OPEN_RANGES,
    ...CLUSTER_RULES,
    ...[configReadRules, configWriteRules, keyRules, lockRules, leaseRules, rolloutRules].flatMap((rules) =>
      rules(scene),
    ),
  ].flatMap(({ requires, calls }) => calls.map((call) => ({ call, requires })));

export async function resultOf(fronts: Fronts, request: ClientRequest): Promise<Result> {
  const { code, text } = await fronts.call(binary(request));
  expect(code, text).toBe('ok');
  return JSON.parse(text).result;
}

/** Restores what the previous call may have removed. */
export async function arrange(admin: Fronts, names: Omit<Scene, 'revision' | 'fencingToken'>): Promise<Scene> {
  const { name, lease } = names;
  const changes = [{ key: 'x', value: Buffer.from('0'), secret: false }];
  // In a change of its own, because an undo refuses one that includes a secret.
  const secrets = [{ key: 'password', value: Buffer.from(`"${SECRET}"`), secret: true }];
  const results = await Promise.all([
    resultOf(admin, { op: 'acquire', space: 'locks', name, lease, waitMs: 0 }),
    resultOf(admin, { op: 'acquire', space: 'elections', name, lease, waitMs: 0 }),
    resultOf(admin, { op: 'configChange', namespace: name, changes: secrets }).then(() =>
      resultOf(admin, { op: 'configChange', namespace: name, changes }),
    ),
  ]);
  const revision = Math.max(...results.map((result) => result.revision));
  return { ...names, fencingToken: results[0].fencingToken, revision };
}

/** Another identity's lease and data, which no call names and only listings can show. */
export async function plantForeignData(admin: Fronts): Promise<string> {
  const { id: lease } = await resultOf(admin, GRANT);
  await resultOf(admin, { op: 'put', key: 'foreign-key', value: Buffer.from('1'), lease });
  await resultOf(admin, { op: 'put', key: 'config/foreign-config/x', value: Buffer.from('1') });
  await resultOf(admin, { op: 'acquire', space: 'locks', name: 'foreign-lock', lease });
  await resultOf(admin, { op: 'acquire', space: 'elections', name: 'foreign-election', lease });
  const namespace = 'foreign-config';
  await resultOf(admin, { op: 'configReport', lease, reader: 0, namespaces: [namespace], path: '', revision: 1 });
  const changes = [{ key: 'x', value: Buffer.from('2') }];
  await resultOf(admin, { op: 'rolloutStart', namespace, changes, rollout: { stages: [] } });
  return lease;
}
