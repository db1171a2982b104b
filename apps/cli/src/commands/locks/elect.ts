import type { Command } from 'commander';
import { MAX_LEASE_TTL_MS, type WireHolder } from '@latchkey/contracts';
import { LockHeldError, type Leadership } from '@latchkey/sdk';
import { instanceText } from '@latchkey/text';
import { listenForInterrupt } from '../../processes/interrupt.js';
import { withClient } from '../../client/with-client.js';
import { CliError, messageOf } from '../../cli-error.js';
import { parseDurationMs } from '../../duration.js';
import { EXIT_CODE } from '../../exit-code.js';
import type { Output } from '../../output/output.js';
import { aborted } from '../../processes/stop-signals.js';
import { globalOptions } from '../../client/global-options.js';
import { parseValue } from '../../arguments/json-value.js';

type ElectFlags = { readonly ttl: string; readonly waitTimeout?: string; readonly string: boolean };

export function addElectCommand(program: Command, output: Output): void {
  const elect = program
    .command('elect')
    .argument('<name>', 'election name')
    .argument('<value>', 'value to publish to observers: JSON or text')
    .option('--string', 'publish the value as text even if it is valid JSON', false)
    .option('--ttl <duration>', 'lease TTL: leadership expires this long after the last renewal', '10s')
    .option('--wait-timeout <duration>', 'maximum time to campaign (default: no limit)')
    .summary('campaign in an election and lead until Ctrl-C')
    .description('Campaigns in an election and leads until Ctrl-C. Exits with 6 when leadership is lost.');
  elect.action(async (name: string, text: string, flags: ElectFlags, command: Command) => {
    const options = globalOptions(command);
    const value = parseValue(text, flags.string, output.note);
    const sessionTtlMs = parseDurationMs(flags.ttl, MAX_LEASE_TTL_MS);
    const wait = flags.waitTimeout === undefined ? {} : { waitMs: parseDurationMs(flags.waitTimeout) };
    const interrupt = listenForInterrupt();
    try {
      await withClient(
        options,
        async (latchkey) => {
          if (!options.json) output.note(`campaigning in election ${name}`);
          const leadership = await latchkey.election(name).campaign(value, { ...wait, signal: interrupt.signal });
          const { fencingToken } = leadership;
          if (options.json) output.json({ event: 'elected', name, value, fencingToken });
          else output.line(`elected leader of ${name}, fencing token ${fencingToken}; Ctrl-C resigns`);
          await leadUntil(leadership, interrupt.signal);
          if (options.json) output.json({ event: 'resigned', name });
          else output.line(`resigned from ${name}`);
        },
        { sessionTtlMs, signal: interrupt.signal },
      );
    } catch (error) {
      if (error instanceof LockHeldError) throw notElected(name, error);
      const exitCode = interrupt.exitCode();
      if (exitCode === null || error instanceof CliError) throw error;
      output.exitWith(exitCode);
    } finally {
      interrupt.stopListening();
    }
  });
}

/** @throws CliError (lost) when leadership ends before the interrupt */
async function leadUntil(leadership: Leadership, interrupted: AbortSignal): Promise<void> {
  await Promise.race([aborted(interrupted), aborted(leadership.signal)]);
  if (leadership.signal.aborted) {
    throw new CliError(EXIT_CODE.lost, `lost leadership of ${leadership.name}: ${messageOf(leadership.signal.reason)}`);
  }
  await leadership.resign();
}

function notElected(name: string, { code, details, holder }: LockHeldError): LockHeldError {
  // The wire contract of both codes.
  const instance = (holder as WireHolder | null)?.instance ?? null;
  const where = instance === null ? '' : ` (${instanceText(instance)})`;
  return new LockHeldError(`not elected: election ${name} already has a leader${where}`, {
    code: code === 'LOCK_HELD' ? code : 'LOCK_WAIT_TIMEOUT',
    details: { ...details, name },
  });
}
