import { X509Certificate } from 'node:crypto';
import { InvalidArgumentError, Option, type Command } from 'commander';
import {
  AUTHORITY_DAYS,
  CertificateDirectory,
  DEFAULT_CERTIFICATE_DAYS,
} from '../../certificates/certificate-directory.js';
import { parseHosts } from '../../certificates/hosts.js';
import { usageError } from '../../cli-error.js';
import { NODE_ID } from '../../cluster/cluster-description.js';
import { createFiles, replaceFiles, type NewFile } from '../../files/file-set.js';
import type { Output } from '../../output/output.js';
import { globalOptions } from '../../client/global-options.js';
import { integerBetween } from './up.js';

type IssueFlags = { readonly dir: string; readonly days: number; readonly renew?: true; readonly hosts?: string[] };
type Issued = { readonly files: readonly NewFile[]; readonly nextStep: string };

export function addCertCommands(program: Command, output: Output): void {
  const cert = program
    .command('cert')
    .summary('issue and renew certificates')
    .description('Issues certificates from the CA in a directory. Contacts no node.');
  const ca = cert
    .command('ca')
    .description('Creates a CA, for a cluster that "latchkey init" did not set up.')
    .addOption(directoryOption());
  ca.action(() =>
    save(ca, output, 'a CA is never replaced, so choose another --dir', async (directory) => ({
      files: await directory.createAuthority(),
      nextStep: 'Give ca.crt to the nodes and clients. Keep ca.key off the nodes.',
    })),
  );
  const node = issuingCommand(cert, 'node')
    .description('Issues the certificate of a node, for its client port and its peer connections.')
    .argument('<id>', 'id of the node', parseName)
    .option('--hosts <list>', 'names and IP addresses that clients use (default with --renew: as before)', parseHosts);
  node.action((id: string, { hosts, days, renew }: IssueFlags) => {
    if (hosts === undefined && renew === undefined) throw usageError('--hosts is required, except with --renew');
    return save(node, output, RENEW_ADVICE, async (directory) => ({
      files: await directory.issueNode(id, hosts ?? directory.hostsOf(id), days),
      nextStep: `Copy both files to ${id}. A node that already uses TLS reloads them without a restart.`,
    }));
  });
  const client = issuingCommand(cert, 'client')
    .description('Issues a client certificate. It cannot act as a node.')
    .argument('<name>', 'the subject becomes CN=<name>', parseName);
  client.action((name: string, { days }: IssueFlags) =>
    save(client, output, RENEW_ADVICE, async (directory) => ({
      files: await directory.issueClient(name, days),
      nextStep: `To use it without a token: latchkey auth cert map CN=${name} --role <role>`,
    })),
  );
}

const RENEW_ADVICE = 'add --renew to replace it';

function issuingCommand(parent: Command, name: string): Command {
  return parent
    .command(name)
    .addOption(directoryOption())
    .addOption(daysOption())
    .option('--renew', 'replace the existing certificate and key');
}

/** @param advice what to do if the files exist */
async function save(
  command: Command,
  output: Output,
  advice: string,
  issue: (directory: CertificateDirectory) => Promise<Issued>,
): Promise<void> {
  const { json } = globalOptions(command);
  const { dir, renew } = command.opts<IssueFlags>();
  const directory = new CertificateDirectory(dir);
  const { files, nextStep } = await issue(directory);
  if (renew === true) replaceFiles(directory.root, files);
  else createFiles(directory.root, files, advice);
  const [certFile, keyFile] = files.map(({ path }) => path);
  const expiresAt = new Date(new X509Certificate(files[0]?.text ?? '').validTo).toISOString();
  if (json) return output.json({ certFile, keyFile, expiresAt });
  output.line(`wrote ${certFile} and ${keyFile}, valid until ${expiresAt}`);
  output.note(nextStep);
}

export function directoryOption(): Option {
  return new Option('--dir <directory>', 'directory of the CA and the new files').default('latchkey-cluster');
}

export function daysOption(): Option {
  return new Option('--days <count>', 'lifetime of a certificate, at most that of the CA')
    .default(DEFAULT_CERTIFICATE_DAYS)
    .argParser(integerBetween(1, AUTHORITY_DAYS));
}

/** A name that is safe as an id, in a file name and in a subject. */
export function parseName(text: string): string {
  if (NODE_ID.test(text)) return text;
  throw new InvalidArgumentError('Expected 1 to 64 letters, digits, ".", "_" or "-", starting with a letter or digit.');
}
