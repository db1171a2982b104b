import type { AuthInfo } from '@latchkey/contracts';
import { Option, type Command } from 'commander';
import { requestJson, type HttpRequest } from '../../client/http-client.js';
import type { Output } from '../../output/output.js';
import { globalOptions } from '../../client/global-options.js';

export type ForceFlag = { readonly force: boolean };

export const forceOption = (): Option =>
  new Option('--force', 'proceed even if no administrator would remain').default(false);

export const rolesOption = (): Option =>
  new Option('--role <names>', 'a role; repeat the flag or use commas for several')
    .argParser((text: string, earlier: readonly string[] | undefined) => [...(earlier ?? []), ...text.split(/\s*,\s*/)])
    .makeOptionMandatory();

/** UTC, to the second. */
export const timeText = (atMs: number | null): string =>
  atMs === null ? 'never' : new Date(atMs).toISOString().replace(/\.\d+/, '');

/** Sends the request and prints its response: unchanged with `--json`, and otherwise as `textOf` renders it. */
export async function requestAndPrint<Result>(
  command: Command,
  output: Output,
  request: HttpRequest,
  textOf: (result: Result) => string,
): Promise<Result> {
  const options = globalOptions(command);
  const response = await requestJson(options, { ...request, isRepeatable: request.method === 'GET' });
  // The caller names the wire contract of its route.
  const result = response as Result;
  if (options.json) output.json(result);
  else output.line(textOf(result));
  return result;
}

/** For people only: with `--json`, stderr carries nothing but errors. */
export function advise(command: Command, output: Output, advice: string): void {
  if (!globalOptions(command).json) output.note(advice);
}

/** Tokens and the audit log can be used while authentication is off, which may suggest that it is on. */
export async function adviseIfOff(command: Command, output: Output, consequence: string): Promise<void> {
  const options = globalOptions(command);
  if (options.json) return;
  // The command has succeeded, whatever becomes of this request.
  const info: Partial<AuthInfo> = await requestJson(options, { method: 'GET', path: '/v1/auth' }).catch(() => ({}));
  if (info.enabled === false)
    output.note(`Authentication is off, so ${consequence}. Turn it on with "latchkey auth enable".`);
}
