const HISTORIES = 'test/e2e/secrets/secret-histories.test.ts';

/** Each undoes a safety fix of 2.0.0 that concerns secrets. */
export const FIXES_2_0_SECRETS = [
  {
    id: 'import-replaces-secret',
    breaks: "a file's default replaces a password",
    file: 'libs/node-service/src/config/secrets/imported-secrets.ts',
    find: 'if (refused.length === 0) return target;',
    replace: 'if (true) return target;',
    tests: [HISTORIES, '--testNamePattern=an import leaves a secret alone'],
    built: 'server',
    undoes: { release: '2.0.0', fix: 'no longer replaces or prunes a secret' },
  },
  {
    id: 'export-forgets-secrets',
    breaks: 'a copy stores a password in plain text',
    file: 'libs/node-service/src/config/edits/import-export.ts',
    find: 'reveal === true ? secretKeys : []',
    replace: '[]',
    tests: [HISTORIES, '--testNamePattern=a copy through a file'],
    built: 'server',
    undoes: { release: '2.0.0', fix: 'stays secret through a revealed export' },
  },
  {
    id: 'service-gets-mask',
    breaks: 'a service starts with the mask as its password',
    file: 'apps/sdk/src/config/secrets/withheld.ts',
    find: 'secret === true && value === SECRET_MASK',
    replace: 'false',
    tests: ['test/e2e/secrets/no-stand-in.test.ts'],
    undoes: { release: '2.0.0', fix: 'gets a secret or an error' },
  },
  {
    id: 'history-shows-secret',
    breaks: 'a secret is readable in its history',
    file: 'libs/node-service/src/config/secrets/past-secrets.ts',
    find: '!hasBecomeSecret(parts, record)',
    replace: 'true',
    tests: [HISTORIES, '--testNamePattern=the plain past'],
    built: 'server',
    undoes: { release: '2.0.0', fix: 'the plain past of a setting' },
  },
];
