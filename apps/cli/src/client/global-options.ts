import { Option, type Command } from 'commander';
import type { Credentials } from '@latchkey/sdk-core';
import { usageError } from '../cli-error.js';
import { refuseDifferentClusters } from './cluster-check.js';
import { loadCredentials, type CredentialSources } from './credentials.js';
import { parseEndpoints } from './endpoints.js';
import { parseDurationMs } from '../duration.js';

/** Understood by every command, before or after its name. */
export type GlobalOptions = {
  readonly endpoints: readonly string[];
  readonly json: boolean;
  readonly timeoutMs: number;
  /** Lazy, so that a command that contacts no node does not fail on them. */
  readonly credentials: () => Credentials;
  /** Rejects if the endpoints serve different clusters. They are asked once. */
  readonly checkEndpoints?: () => Promise<void>;
};

const DEFAULT_TIMEOUT = '10s';
const DEFAULT_ENDPOINTS = 'http://127.0.0.1:7301,7302,7303';

export function addGlobalOptions(program: Command): void {
  program
    .addOption(
      new Option('--endpoints <urls>', 'comma-separated node URLs; a bare port reuses the previous host')
        .env('LATCHKEY_ENDPOINTS')
        .default(DEFAULT_ENDPOINTS),
    )
    .option('--timeout <duration>', 'request timeout, including failover', DEFAULT_TIMEOUT)
    .option('--json', 'print machine-readable JSON', false)
    .option('--encoded', 'as the first argument: the others are percent-encoded, as in a URL')
    .option('--token-file <file>', 'file with the token (env: LATCHKEY_TOKEN_FILE, or the token in LATCHKEY_TOKEN)')
    .option('--ca <file>', 'CA certificate of the nodes (env: LATCHKEY_CA)')
    .option('--cert <file>', 'client certificate (env: LATCHKEY_CERT)')
    .option('--key <file>', 'private key of the client certificate (env: LATCHKEY_KEY)')
    .on('option:encoded', () => program.error('--encoded must be the first argument'));
}

/** No quoting of a control character works in all shells. @throws CliError (usage) */
export function decodedArguments(words: readonly string[]): readonly string[] {
  try {
    return words[0] === '--encoded' ? words.slice(1).map(decodeURIComponent) : words;
  } catch {
    throw usageError('with --encoded, each "%" must begin a character in UTF-8; write "%" itself as %25');
  }
}

/** The flags of this call that choose the cluster and the identity, for a command that is printed. */
export function connectionFlags(command: Command): readonly string[] {
  const names = { endpoints: 'endpoints', tokenFile: 'token-file', ca: 'ca', cert: 'cert', key: 'key' };
  return Object.entries(names)
    .filter(([name]) => command.getOptionValueSourceWithGlobals(name) === 'cli')
    .flatMap(([name, flag]) => [`--${flag}`, String(command.optsWithGlobals()[name])]);
}

type GlobalFlags = { readonly endpoints: string; readonly json: boolean; readonly timeout: string };

/** @throws CliError (usage) when the endpoints cannot be read. */
export function globalOptions(command: Command): GlobalOptions {
  const { endpoints, json, timeout } = command.optsWithGlobals<GlobalFlags>();
  const sources = credentialSources(command);
  const usesTls = (sources.ca ?? sources.cert) !== undefined;
  const isDefault = command.getOptionValueSourceWithGlobals('endpoints') === 'default';
  const urls = parseEndpoints(isDefault ? endpoints.replace('http://', '') : endpoints, usesTls ? 'https' : 'http');
  const credentials = (): Credentials => {
    if (usesTls && !urls.some((url) => url.startsWith('https:')))
      throw usageError(
        'a certificate is given (--ca, --cert, LATCHKEY_CA or LATCHKEY_CERT), but no endpoint uses https://',
      );
    return loadCredentials(sources);
  };
  const timeoutMs = parseDurationMs(timeout);
  let check: Promise<void> | undefined;
  const checkEndpoints = (): Promise<void> => (check ??= refuseDifferentClusters(urls, credentials(), timeoutMs));
  return { endpoints: urls, json, timeoutMs, credentials, checkEndpoints };
}

/** Flags override variables, and an empty variable counts as unset. */
function credentialSources(command: Command): CredentialSources {
  if (command.parent !== null) return credentialSources(command.parent);
  const flags = command.opts<CredentialSources>();
  const token = variable('LATCHKEY_TOKEN');
  return {
    token,
    tokenFile: flags.tokenFile ?? (token === undefined ? variable('LATCHKEY_TOKEN_FILE') : undefined),
    ca: flags.ca ?? variable('LATCHKEY_CA'),
    cert: flags.cert ?? variable('LATCHKEY_CERT'),
    key: flags.key ?? variable('LATCHKEY_KEY'),
  };
}

const variable = (name: string): string | undefined => process.env[name] || undefined;
