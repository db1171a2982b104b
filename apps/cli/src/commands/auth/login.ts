import { errorBody, type Login, type LoginOptions } from '@latchkey/contracts';
import type { Command } from 'commander';
import { usageError } from '../../cli-error.js';
import { readTextOfFlag } from '../../client/credentials.js';
import { describeFailure, fetchWithCredentials } from '../../client/fetch-with-credentials.js';
import { requestJson, type HttpOptions, type HttpRequest } from '../../client/http-client.js';
import { ServiceError } from '../../client/service-error.js';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { globalOptions } from '../../client/global-options.js';
import { advise, timeText } from './auth-request.js';

const PATH = '/v1/auth/login';
const OLD_NODE = 'the node has no route to sign in; "latchkey login" needs Latchkey 2.0 or newer on every node';

type LoginFlags = { readonly idTokenFile?: string; readonly audience?: string };

export function addLoginCommand(program: Command, output: Output): void {
  program
    .command('login')
    .summary('exchange a JWT for a token')
    .description(
      "Prints a token, alone, to stdout, for a JWT that a rule of the nodes' trust file admits. In a GitHub workflow, it requests that JWT itself.",
    )
    .option('--id-token-file <file>', 'file with the JWT, or - for stdin')
    .option('--audience <name>', 'audience to request from GitHub (default: the node\'s that starts with "latchkey")')
    .addHelpText(
      'after',
      '\nExample:\n  LATCHKEY_TOKEN=$(latchkey login --id-token-file /var/run/latchkey/token)\n  export LATCHKEY_TOKEN',
    )
    .action(async ({ idTokenFile, audience }: LoginFlags, command: Command) => {
      if (idTokenFile !== undefined && audience !== undefined)
        throw usageError('--audience is for a GitHub workflow; the JWT in --id-token-file has its own');
      const options = globalOptions(command);
      const jwt =
        idTokenFile === undefined
          ? await jwtOfWorkflow(options, audience)
          : readTextOfFlag('--id-token-file', idTokenFile);
      const login = await request<Login>(options, { method: 'POST', path: PATH, body: { jwt: jwt.trim() } });
      if (options.json) output.json(login);
      else output.line(login.token);
      advise(command, output, printable(`Signed in as ${login.identity} until ${timeText(login.expiresAtMs)}.`));
    });
}

async function request<Result>(options: HttpOptions, call: HttpRequest): Promise<Result> {
  try {
    // The caller names the wire contract of its route.
    return (await requestJson(options, call)) as Result;
  } catch (error) {
    const isOld = error instanceof ServiceError && error.code === 'NOT_FOUND';
    throw isOld ? new ServiceError(errorBody('UPGRADE_REQUIRED', OLD_NODE)) : error;
  }
}

async function jwtOfWorkflow(options: HttpOptions, audience: string | undefined): Promise<string> {
  const { ACTIONS_ID_TOKEN_REQUEST_URL: address = '', ACTIONS_ID_TOKEN_REQUEST_TOKEN: token } = process.env;
  if (!URL.canParse(address) || !token)
    throw usageError(
      'no JWT: pass --id-token-file, or give the GitHub job the permission "id-token: write". People sign in on the dashboard',
    );
  const url = new URL(address);
  url.searchParams.set('audience', audience ?? (await audienceOfNode(options)));
  try {
    const response = await fetchWithCredentials(
      url.href,
      { token },
      { signal: AbortSignal.timeout(options.timeoutMs) },
    );
    const { value } = Object(await response.json().catch(() => null));
    if (response.ok && typeof value === 'string') return value;
    throw new Error(`HTTP status ${response.status} without a JWT`);
  } catch (error) {
    throw new ServiceError(
      errorBody(
        'UNAVAILABLE',
        `cannot get the workflow's JWT from ${url.origin}: ${describeFailure(url.origin, error)}`,
      ),
    );
  }
}

/** A node must not be able to ask for a JWT that another service, such as a cloud provider, would accept. */
async function audienceOfNode(options: HttpOptions): Promise<string> {
  const { audiences } = await request<LoginOptions>(options, { method: 'GET', path: PATH });
  const [only, ...others] = audiences.filter((each) => each.startsWith('latchkey'));
  if (only !== undefined && others.length === 0) return only;
  if (audiences.length === 0) throw usageError('the node has no rules to sign in with; set LATCHKEY_TRUST_FILE there');
  throw usageError(
    printable(`pass --audience with that of the workflow's rule; the node accepts ${audiences.join(', ')}`),
  );
}
