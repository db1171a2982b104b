import type { WireOperation } from '@latchkey/contracts';
import { binary, http, rule, type Call, type Rule, type Scene } from './calls.js';

const value = Buffer.from('1');

/** Two levels down, in a branch that does not run. */
const buried = (operation: WireOperation): Call =>
  binary({
    op: 'txn',
    compare: [],
    success: [],
    failure: [{ op: 'txn', compare: [], success: [operation], failure: [] }],
  });

/** The key-value API, on plain keys and on the keys behind settings, locks and elections. */
export function keyRules({ name, revision }: Scene): readonly Rule[] {
  const prefixes = [
    ['key', `${name}/`],
    ['config', `config/${name}/`],
    ['lock', `locks/${name}/`],
    ['election', `elections/${name}/`],
  ] as const;
  return prefixes.flatMap(([resource, prefix]) => {
    const key = `${prefix}raw`;
    const range = { key };
    return [
      rule(
        [`read ${resource}`],
        binary({ op: 'get', key }),
        binary({ op: 'get', key, revision, consistency: 'serializable' }),
        binary({ op: 'history', key }),
        binary({ op: 'range', range: { from: key, to: `${key}z` } }),
        binary({ op: 'watch', range, fromRevision: revision }),
        binary({
          op: 'txn',
          compare: [{ range, target: 'value', result: 'less', operand: value }],
          success: [],
          failure: [],
        }),
        buried({ op: 'range', range }),
        http(`GET /v1/kv/{${key}}`),
        http(`GET /v1/kv?prefix=${prefix}`),
        http(`GET /v1/kv?from=${key}&to=${key}z`),
        http(`GET /v1/watch?prefix=${prefix}`),
      ),
      rule(
        [`write ${resource}`],
        binary({ op: 'put', key, value }),
        // The deletion of a range must not include a secret.
        binary({ op: 'delete', range: { prefix: resource === 'config' ? `${prefix}x` : prefix } }),
        binary({ op: 'delete', range }),
        buried({ op: 'put', key, value }),
        http(`PUT /v1/kv/{${key}}`, { value: '1' }),
        http(`DELETE /v1/kv/{${key}}`),
        http('POST /v1/txn', { failure: [{ op: 'delete', key }] }),
      ),
      rule(
        [`read ${resource}`, `write ${resource}`],
        binary({ op: 'put', key, value, previous: true }),
        binary({ op: 'put', key, value, ifRevision: 1 }),
        buried({ op: 'delete', range, previous: true }),
      ),
      // Ranges that begin or end just outside the grant.
      rule(
        [`read ${resource} *`],
        binary({ op: 'range', range: { prefix: prefix.slice(0, -1) } }),
        binary({ op: 'watch', range: { from: key, to: `${prefix.slice(0, -1)}1` } }),
        http(`GET /v1/kv?from=${prefix.slice(0, -1)}&to=${key}`),
        http(`GET /v1/kv?from=${key}&to=${prefix.slice(0, -1)}1`),
      ),
      // No role may delete such a range in a folder of Latchkey.
      ...(resource === 'key'
        ? [rule([`write ${resource} *`], buried({ op: 'delete', range: { from: prefix.slice(0, -1), to: key } }))]
        : []),
    ];
  });
}

export const OPEN_RANGES: Rule = rule(
  ['read key *', 'read config *', 'read lock *', 'read election *'],
  binary({ op: 'range', range: { prefix: '' } }),
  binary({ op: 'watch', range: { from: 'app/', to: '\u{10ffff}' } }),
  http('GET /v1/kv'),
  http('GET /v1/watch'),
);
