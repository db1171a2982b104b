import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { Option, type Command } from 'commander';
import { STOP_KEY_HEADER, stopKeyOf } from '@latchkey/tls';
import { decodeText } from '@latchkey/text';
import { CliError, usageError } from '../../cli-error.js';
import { requestJson } from '../../client/http-client.js';
import { RequestFailure, ServiceError } from '../../client/service-error.js';
import { EXIT_CODE } from '../../exit-code.js';
import type { Output } from '../../output/output.js';
import { globalOptions, type GlobalOptions } from '../../client/global-options.js';

const POLL_MS = 1_000;
const REQUEST_TIMEOUT_MS = 10_000;
/** One lost response must not end the wait, and a node that does not run must not prolong it. */
const MAX_FAILURES = 3;

type Flags = { readonly nodeId?: string; readonly process?: string; readonly shutdown?: true };
type Verdict = {
  readonly nodeId: string;
  readonly process?: string;
  readonly safe: boolean;
  readonly reason: string;
  readonly isSpare: boolean;
};

export function addWaitSafeToStopCommand(program: Command, output: Output): void {
  const wait = program
    .command('wait-safe-to-stop')
    .summary('wait until a node can stop without an outage')
    .description(
      'Returns when the other voters are caught up, connected to each other and a majority without this node, or when waiting ' +
        'cannot help. With standbys, it returns when another process serves or can take over. ' +
        'It does not stop the node: do that within a minute. It waits without limit unless --timeout is given.',
    )
    .addOption(new Option('--node-id <id>', 'the node; needed with several endpoints').env('LATCHKEY_NODE_ID'))
    .option('--process <name>', 'with standbys: a process that "status" lists (default: the one at the endpoint)')
    .option('--shutdown', 'the whole cluster may be stopping: do not wait if all other voters are waiting too');
  wait.action(async (flags: Flags, command: Command) => {
    const options = globalOptions(command);
    if (!flags.nodeId && !flags.process && options.endpoints.length > 1)
      throw usageError('name the node with --node-id, or give only its URL in --endpoints');
    const isLimited = command.getOptionValueSourceWithGlobals('timeout') === 'cli';
    const { isSpare, ...verdict } = await waitUntilSafe(
      options,
      flags,
      isLimited ? options.timeoutMs : Infinity,
      output,
    );
    if (options.json) return output.json(verdict);
    output.line(`${verdict.process ?? verdict.nodeId} may stop: ${verdict.reason}`);
    if (isSpare) return;
    if (verdict.process !== undefined) output.note('warning: the cluster will be down until a process starts');
    else
      output.note(`warning: the cluster may have no majority until ${verdict.nodeId} is back; do not erase its store`);
  });
}

async function waitUntilSafe(options: GlobalOptions, flags: Flags, limitMs: number, output: Output): Promise<Verdict> {
  const deadlineMs = performance.now() + limitMs;
  let { endpoints } = options;
  // Behind a load balancer, the next verdict could be another node's.
  let asked = flags;
  let subject: string | undefined;
  let said = '';
  for (let failures = 0; ;) {
    try {
      const { endpoint, verdict } = await askNode({ ...options, endpoints }, asked);
      subject ??= verdict.process;
      if (subject !== undefined && !flags.process && (endpoints.length > 1 || subject !== verdict.process))
        throw usageError(
          'the endpoints may lead to several processes; name one with --process, or give only its own URL',
        );
      if (verdict.safe) return verdict;
      [endpoints, asked, failures] = [[endpoint], { ...flags, nodeId: verdict.nodeId }, 0];
      // Any process answers for a named one, and the one that has just answered may be the next to stop.
      if (flags.process) ({ endpoints } = options);
      const { nodeId, reason } = verdict;
      const needed = `${subject ?? nodeId} is still needed: ${reason}`;
      if (performance.now() >= deadlineMs)
        throw new CliError(EXIT_CODE.failure, needed, 'NOT_SAFE_TO_STOP', { nodeId });
      if (reason !== said && !options.json) output.note(needed);
      said = reason;
    } catch (error) {
      const isSilence = error instanceof CliError && error.exitCode === EXIT_CODE.unavailable;
      if (!isSilence || (failures += 1) === MAX_FAILURES || performance.now() >= deadlineMs) throw error;
      if (failures === 1 && !options.json) output.note(`${error.message}; trying again`);
    }
    // The random part separates two nodes that ask together and keep refusing each other.
    await delay(POLL_MS * (0.5 + Math.random()));
  }
}

/** Only the node itself gives a verdict; the others respond with NOT_FOUND and their own id. */
async function askNode(options: GlobalOptions, flags: Flags): Promise<{ endpoint: string; verdict: Verdict }> {
  const body = { id: flags.nodeId || undefined, process: flags.process, shutdown: flags.shutdown };
  const request = { method: 'POST', path: '/v1/safe-to-stop', body, headers: stopKeyHeader() } as const;
  const timeoutMs = Math.min(options.timeoutMs, REQUEST_TIMEOUT_MS);
  const errors: ServiceError[] = [];
  for (const endpoint of options.endpoints) {
    try {
      const answer = await requestJson({ ...options, endpoints: [endpoint], timeoutMs }, request);
      const { nodeId, process, safe, code, reason } = answer;
      if (typeof nodeId !== 'string' || typeof safe !== 'boolean' || typeof reason !== 'string')
        throw usageError(`${endpoint} did not respond with a verdict; check the endpoint URL`);
      const isSpare = code === 'SPARE';
      return { endpoint, verdict: { nodeId, ...(typeof process === 'string' && { process }), safe, reason, isSpare } };
    } catch (error) {
      if (!(error instanceof ServiceError)) throw error;
      errors.push(error);
    }
  }
  throw whyNoVerdict(flags.nodeId || 'the node', errors);
}

function whyNoVerdict(node: string, errors: readonly ServiceError[]): Error {
  const otherNodes = errors.flatMap(({ details }) => details['nodeId'] ?? []).map(String);
  const unexplained = errors.filter(({ details }) => details['nodeId'] === undefined);
  const refusal = unexplained.find(({ retry }) => retry === 'never');
  if (refusal !== undefined) return refusal;
  if (unexplained.length === 0) return usageError(`the endpoints lead to ${otherNodes.join(', ')}, but not to ${node}`);
  const causes = [
    ...new Set(unexplained.map((each) => (each instanceof RequestFailure ? each.problem : each.message))),
  ].join('; ');
  const problem = unexplained.every((each) => each instanceof RequestFailure)
    ? 'does not respond'
    : 'cannot give a verdict';
  return new CliError(EXIT_CODE.unavailable, `${node} ${problem}: ${causes}`);
}

/** In a node's own environment, such as its container, the command needs no token. */
function stopKeyHeader(): Record<string, string> {
  const { LATCHKEY_PEER_SECRET: secret, LATCHKEY_PEER_SECRET_FILE: file } = process.env;
  try {
    const peerSecret = file ? decodeText(readFileSync(file)).trim() : secret;
    return peerSecret ? { [STOP_KEY_HEADER]: stopKeyOf(peerSecret) } : {};
  } catch {
    // The node then asks for a token.
    return {};
  }
}
