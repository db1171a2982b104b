import { hostname } from 'node:os';
import type { AuthInfo } from '@latchkey/contracts';
import { readablePrefixes, type RangeReader } from '@latchkey/job-status';
import type { Latchkey } from '@latchkey/sdk';
import { requestJson, type HttpOptions } from '../../client/http-client.js';
import { userName } from '../../client/user-name.js';
import type { Output } from '../../output/output.js';

export const readerOf =
  ({ kv }: Latchkey): RangeReader =>
  async ({ from, to, ...options }) => {
    const { entries, revision, more } = await kv.range({ from, to }, options);
    return {
      revision,
      more,
      records: entries.map((entry) => ({
        key: entry.key,
        createRevision: entry.createRevision,
        modRevision: entry.modRevision,
        updatedAtMs: entry.updatedAt.getTime(),
        value: entry.text(),
      })),
    };
  };

// The wire contract of the path.
const readAuth = (options: HttpOptions): Promise<AuthInfo> =>
  requestJson(options, { method: 'GET', path: '/v1/auth' }) as Promise<AuthInfo>;

/** As for a setting, `--author` does not replace an identity. It can tell apart the people who share one. */
export async function authorOf(options: HttpOptions, given: string | undefined): Promise<string> {
  const { identity } = await readAuth(options);
  if (identity === undefined) return given || `${userName()}@${hostname()}`;
  return given && given !== identity ? `${identity} (${given})` : identity;
}

export async function grantedPrefixes(
  roots: string | readonly string[],
  options: HttpOptions,
  output: Output,
): Promise<readonly string[]> {
  const auth = await readAuth(options);
  const wanted = [roots].flat();
  const prefixes = wanted.flatMap((root) => readablePrefixes(auth, root));
  if (wanted.some((root) => !prefixes.includes(root))) output.note('latchkey: showing only what your roles can read');
  return prefixes;
}
