import type { Command } from 'commander';
import { usageError } from '../../cli-error.js';
import { requestJson } from '../../client/http-client.js';
import { EXIT_CODE } from '../../exit-code.js';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { readJsonInput } from '../../arguments/input-file.js';
import { globalOptions } from '../../client/global-options.js';

type JsonRecord = { readonly key: string; readonly value?: string; readonly valueBase64?: string };
type TxnResponse = {
  readonly revision: number;
  readonly succeeded: boolean;
  readonly responses: readonly OperationResponse[];
};
type OperationResponse =
  | { readonly op: 'put' }
  | { readonly op: 'delete'; readonly deleted: number }
  | { readonly op: 'range'; readonly count: number; readonly records: readonly JsonRecord[] }
  | ({ readonly op: 'txn' } & TxnResponse);

const INPUT_HELP = `
Example:
  {
    "compare": [{ "key": "a", "target": "version", "result": "equal", "operand": 0 }],
    "success": [{ "op": "put", "key": "a", "value": "1" }],
    "failure": [{ "op": "range", "key": "a" }]
  }`;

export function addKvTxnCommand(kv: Command, output: Output): void {
  kv.command('txn')
    .summary('Runs a transaction.')
    .description(
      'Runs the "success" operations atomically if every comparison holds. Otherwise runs the "failure" operations and exits with 5.',
    )
    .argument('[file]', 'the transaction as JSON; default: stdin')
    .addHelpText('after', INPUT_HELP)
    .action(async (file: string | undefined, _flags: unknown, command: Command) => {
      const options = globalOptions(command);
      if (file === undefined && process.stdin.isTTY)
        throw usageError('give a JSON file or pipe one in; "latchkey kv txn --help" has an example');
      const body = await readJsonInput(file ?? '-', output);
      if (typeof body !== 'object' || body === null || Array.isArray(body) || Object.keys(body).length === 0)
        throw usageError('a transaction must be a JSON object with "compare", "success" or "failure"');
      // The wire contract of /v1/txn.
      const result = (await requestJson(options, { method: 'POST', path: '/v1/txn', body })) as TxnResponse;
      if (options.json) output.json(result);
      else
        output.line(
          resultLines({ op: 'txn', ...result })
            .map(printable)
            .join('\n'),
        );
      if (!result.succeeded) output.exitWith(EXIT_CODE.conditionFailed);
    });
}

function resultLines(response: OperationResponse): string[] {
  switch (response.op) {
    case 'put':
      return ['put'];
    case 'delete':
      return [`deleted ${response.deleted}`];
    case 'range':
      return [
        `found ${response.count}`,
        ...response.records.map(({ key, value, valueBase64 }) => `  ${key} = ${value ?? `${valueBase64} (base64)`}`),
      ];
    case 'txn':
      return [
        `${response.succeeded ? 'succeeded' : 'comparison failed'} (revision ${response.revision})`,
        ...response.responses.flatMap(resultLines).map((line) => `  ${line}`),
      ];
  }
}
