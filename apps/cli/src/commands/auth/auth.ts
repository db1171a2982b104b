import type { AuthInfo, IssuedToken } from '@latchkey/contracts';
import type { Command } from 'commander';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { addAuditCommand } from './audit.js';
import { advise, requestAndPrint, timeText } from './auth-request.js';
import { addCertificateCommands } from './certificate.js';
import { addLoginCommand } from './login.js';
import { addRoleCommands } from './role.js';
import { grantTexts } from './shorthands.js';
import { addTokenCommands } from './token.js';

/** `auth`, `login`, `token`, `role` and `audit`. */
export function addAuthCommands(program: Command, output: Output): void {
  const auth = program
    .command('auth')
    .summary('turn on authentication, map certificates')
    .description('Manages authentication. See also "token" and "role".');
  auth
    .command('enable')
    .description(
      'Turns authentication on permanently and prints the first admin token. Clients without credentials stop working.',
    )
    .action(async (_flags: unknown, command: Command) => {
      await requestAndPrint<IssuedToken>(
        command,
        output,
        { method: 'POST', path: '/v1/auth/enable' },
        ({ token }) => token,
      );
      advise(
        command,
        output,
        'Authentication is on. The admin token is shown only once; pass it in LATCHKEY_TOKEN or with --token-file.',
      );
    });
  auth
    .command('status')
    .description('Shows whether authentication is on, and what your credentials permit.')
    .action(async (_flags: unknown, command: Command) => {
      await requestAndPrint(command, output, { method: 'GET', path: '/v1/auth' }, statusText);
    });
  addCertificateCommands(auth, output);
  addLoginCommand(program, output);
  addTokenCommands(program, output);
  addRoleCommands(program, output);
  addAuditCommand(program, output);
}

function statusText({ enabled, identity, roles = [], grants = [], expiresAtMs = null }: AuthInfo): string {
  if (!enabled) return 'authentication  off (turn it on with "latchkey auth enable")';
  if (identity === undefined)
    return 'authentication  on\nidentity        none (set LATCHKEY_TOKEN, or use --token-file or a mapped --cert)';
  return [
    'authentication  on',
    `identity        ${identity}`,
    `roles           ${roles.join(', ') || '-'}`,
    `expires         ${timeText(expiresAtMs)}`,
    ...grantTexts(grants).map((grant) => `grant           ${grant}`),
  ]
    .map((line) => printable(line))
    .join('\n');
}
