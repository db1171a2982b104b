import type { CertificateMapping } from '@latchkey/contracts';
import type { Command } from 'commander';
import type { Output } from '../../output/output.js';
import { formatTable } from '../../output/table.js';
import { forceOption, requestAndPrint, rolesOption, type ForceFlag } from './auth-request.js';

const PATH = '/v1/auth/certificates';

type MapFlags = ForceFlag & { readonly role: string[]; readonly identity?: string };

export function addCertificateCommands(auth: Command, output: Output): void {
  const cert = auth.command('cert').description('Maps the subjects of client certificates to roles.');
  cert
    .command('map')
    .description('Gives roles to every verified certificate with this subject, replacing an earlier mapping.')
    .argument('<subject>', 'the whole subject in RFC 4514 form, such as CN=billing,O=Example', parseSubject)
    .addOption(rolesOption())
    .option('--identity <name>', 'the identity to act as (default: the subject)')
    .addOption(forceOption())
    .action(async (subject: string, { role, identity, force }: MapFlags, command: Command) => {
      const request = {
        method: 'PUT',
        path: `${PATH}?force=${force}`,
        body: { subject, roles: role, identity },
      } as const;
      await requestAndPrint<CertificateMapping>(command, output, request, (mapping) =>
        mappingTable({ certificates: [mapping] }),
      );
    });
  cert
    .command('unmap')
    .description('Removes a mapping, which revokes the access of its certificates.')
    .argument('<subject>', 'from "auth cert list"', parseSubject)
    .addOption(forceOption())
    .action(async (subject: string, { force }: ForceFlag, command: Command) => {
      const path = `${PATH}?subject=${encodeURIComponent(subject)}&force=${force}`;
      await requestAndPrint(command, output, { method: 'DELETE', path }, () => `unmapped ${subject}`);
    });
  cert
    .command('list')
    .description('Lists the mappings.')
    .action(async (_flags: unknown, command: Command) => {
      await requestAndPrint(command, output, { method: 'GET', path: PATH }, mappingTable);
    });
}

/** Drops the label that `openssl x509 -subject` prints, and spaces between attributes. */
const parseSubject = (text: string): string => text.replace(/^subject= */, '').replace(/(?<!\\), +/g, ',');

function mappingTable({ certificates }: { readonly certificates: readonly CertificateMapping[] }): string {
  return formatTable<CertificateMapping>(
    [
      { heading: 'SUBJECT', cell: ({ subject }) => subject },
      { heading: 'IDENTITY', cell: ({ identity }) => identity },
      { heading: 'ROLES', cell: ({ roles }) => roles.join(',') || '-' },
    ],
    certificates,
  );
}
