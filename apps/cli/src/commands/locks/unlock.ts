import type { InstanceInfo, WireLock } from '@latchkey/contracts';
import { InvalidArgumentError, type Command } from 'commander';
import { formatDuration, instanceText } from '@latchkey/text';
import { CliError } from '../../cli-error.js';
import { requestJson, type HttpOptions } from '../../client/http-client.js';
import { withOneCluster } from '../../client/one-cluster.js';
import { ServiceError } from '../../client/service-error.js';
import { EXIT_CODE } from '../../exit-code.js';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { globalOptions } from '../../client/global-options.js';
import { readElection } from './elections.js';

type UnlockFlags = { readonly fencingToken?: number; readonly election?: true };
type Queue = { readonly kind: 'lock' | 'election'; readonly name: string };
type Holder = {
  readonly lease: string;
  readonly holdId?: string;
  readonly fencingToken: number;
  readonly sinceMs: number;
  readonly owner?: unknown;
  readonly instance?: InstanceInfo | null;
};

export function addUnlockCommand(program: Command, output: Output): void {
  program
    .command('unlock')
    .argument('<name>', 'lock name')
    .option('--fencing-token <token>', 'only the holder with this token, as "locks" shows it', parseToken)
    .option('--election', 'remove the leader of the election <name> instead')
    .summary('take a lock from its holders')
    .description('Takes a lock from its present holders. Their processes are told, but not stopped.')
    .action(async (name: string, { fencingToken, election }: UnlockFlags, command: Command) => {
      const options = withOneCluster(globalOptions(command), output);
      const queue: Queue = { kind: election === true ? 'election' : 'lock', name };
      const found = await holdersOf(options, queue);
      const hint = election === true ? '' : '; for an election, add --election';
      if (found.length === 0) throw new CliError(EXIT_CODE.notFoundOrHeld, `${queue.kind} ${name} is not held${hint}`);
      const evicted: Holder[] = [];
      for (const holder of found.filter((each) => (fencingToken ?? each.fencingToken) === each.fencingToken)) {
        if (!(await evict(options, queue, holder))) continue;
        evicted.push(holder);
        if (!options.json) output.line(printable(`took ${name} from ${describe(holder)}`));
      }
      const holders = await holdersOf(options, queue);
      if (evicted.length === 0) {
        const cause = fencingToken === undefined ? 'its holder left meanwhile' : `no holder has token ${fencingToken}`;
        throw new CliError(EXIT_CODE.conditionFailed, `nothing was released: ${cause}; ${stateOf(name, holders)}`);
      }
      if (options.json) output.json({ name, released: true, evicted, holders });
      else output.line(printable(stateOf(name, holders)));
    });
}

const pathOf = ({ kind, name }: Queue): string => `/v1/${kind}s/-?name=${encodeURIComponent(name)}`;

async function holdersOf(options: HttpOptions, queue: Queue): Promise<readonly Holder[]> {
  if (queue.kind === 'election') return [(await readElection(options, queue.name)).leader ?? []].flat();
  // The wire contract of the path.
  return ((await requestJson(options, { method: 'GET', path: pathOf(queue) })) as WireLock).holders;
}

/** Always by its token, so that neither a race nor a retry evicts a successor. False if it no longer holds. */
async function evict(options: HttpOptions, queue: Queue, { fencingToken }: Holder): Promise<boolean> {
  try {
    await requestJson(options, { method: 'DELETE', path: pathOf(queue), headers: { 'if-match': `"${fencingToken}"` } });
    return true;
  } catch (error) {
    if (error instanceof ServiceError && error.code === 'REVISION_MISMATCH') return false;
    throw error;
  }
}

function describe({ lease, holdId, fencingToken, sinceMs, owner = null, instance = null }: Holder): string {
  const who = owner === null ? `lease ${holdId ?? lease}` : JSON.stringify(owner);
  const where = instance === null ? '' : `${instanceText(instance)}, `;
  return `${who} (${where}token ${fencingToken}, for ${formatDuration(sinceMs)})`;
}

function stateOf(name: string, [first, ...others]: readonly Holder[]): string {
  if (first === undefined) return `${name} is free`;
  return `${name} is now held by ${describe(first)}${others.length === 0 ? '' : ` and ${others.length} more`}`;
}

function parseToken(text: string): number {
  if (!/^[1-9]\d{0,14}$/.test(text)) throw new InvalidArgumentError('Expected a positive integer.');
  return Number(text);
}
