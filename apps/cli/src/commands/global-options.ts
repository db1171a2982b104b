import { Option, type Command } from 'commander';
import { parseEndpoints } from '../client/endpoints.js';
import { parseDurationMs } from '../duration.js';

/** Understood by every command, before or after its name. */
export type GlobalOptions = {
  readonly endpoints: readonly string[];
  readonly json: boolean;
  readonly timeoutMs: number;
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
    .option('--json', 'print machine-readable JSON', false);
}

type GlobalFlags = { readonly endpoints: string; readonly json: boolean; readonly timeout: string };

/** @throws CliError (usage) when the endpoints cannot be read. */
export function globalOptions(command: Command): GlobalOptions {
  const { endpoints, json, timeout } = command.optsWithGlobals<GlobalFlags>();
  return { endpoints: parseEndpoints(endpoints), json, timeoutMs: parseDurationMs(timeout) };
}
