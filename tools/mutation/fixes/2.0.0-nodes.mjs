/** Fixes of a node's defaults, and of commands that did half a job. */
export const FIXES_2_0_NODES = [
  {
    id: 'open-beyond-loopback',
    breaks: 'anyone can reveal secrets',
    file: 'apps/server/src/settings/read-settings.ts',
    find: "environment.LATCHKEY_AUTH !== 'off'",
    replace: 'false',
    tests: ['test/e2e/auth/beyond-loopback.test.ts'],
    undoes: { release: '2.0.0', fix: 'Beyond loopback, a node needs authentication' },
  },
  {
    id: 'lone-node-trusts-a-copy',
    breaks: 'a token is issued twice',
    file: 'apps/server/src/standby/copies/guard-alone.ts',
    find: 'if (isAlone(durable, parts.settings))',
    replace: 'if (false)',
    tests: ['test/e2e/storage/lone-copies.test.ts'],
    undoes: { release: '2.0.0', fix: 'A single node raises its tokens' },
  },
  {
    id: 'wrong-key-writes-secrets',
    breaks: 'the right key cannot read a secret',
    file: 'libs/node-service/src/secrets/secret-sealer.ts',
    find: 'this.keyCheck?.assertRight(this);',
    replace: '',
    tests: ['libs/node-service/src/secrets/active-key-check.test.ts'],
    undoes: { release: '2.0.0', fix: 'A node with the wrong encryption key' },
  },
  {
    id: 'sync-deletes-other-authors-keys',
    breaks: "one folder's sync deletes another's settings",
    file: 'libs/node-service/src/config/sync/compare-file.ts',
    find: 'refuseOthersKeys(parts, compared, call);',
    replace: '',
    tests: ['test/e2e/sync/sources.test.ts'],
    undoes: { release: '2.0.0', fix: 'deletes what another author synced' },
  },
];
