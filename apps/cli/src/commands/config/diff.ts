import { isDeepStrictEqual } from 'node:util';
import { Option, type Command } from 'commander';
import { SecretNames } from '@latchkey/config/rules';
import type { ConfigDifference, ConfigEntry, RevealOptions } from '@latchkey/sdk';
import { CliError, usageError } from '../../cli-error.js';
import { withClient } from '../../client/with-client.js';
import { EXIT_CODE } from '../../exit-code.js';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { globalOptions, type GlobalOptions } from '../../client/global-options.js';
import { parseRevision } from '../../arguments/revision.js';
import { parseConfigPrefix } from './config-path.js';
import { diffText } from '../../changes/diff-text.js';
import { revealOption } from './secret-flags.js';
import { warnIfEmpty } from './unknown-names.js';

type DiffFlags = RevealOptions & { readonly from?: number; readonly to?: number; readonly with?: string };
type Pair = RevealOptions & { readonly namespace: string; readonly other: string; readonly prefix: string };
type Display = { readonly isRevealed: boolean; readonly isJson: boolean };
type Comparison = { readonly changes: readonly ConfigDifference[]; readonly notCompared: readonly string[] };

export function addDiffCommand(config: Command, output: Output): void {
  config
    .command('diff')
    .description('Shows how settings differ between two revisions, or between two namespaces.')
    .argument('<prefix>', 'namespace with an optional key prefix: payments/limits/')
    .option('--from <revision>', 'the earlier revision', parseRevision)
    .option('--to <revision>', 'the later revision (default: now)', parseRevision)
    .addOption(
      new Option('--with <namespace>', 'compare with the same keys of this namespace').conflicts(['from', 'to']),
    )
    .addOption(revealOption())
    .action(async (path: string, { from, to, with: other, reveal }: DiffFlags, command: Command) => {
      const options = globalOptions(command);
      const { namespace, prefix } = parseConfigPrefix(path);
      if (other !== undefined) return diffNamespaces(options, { namespace, other, prefix, reveal }, output);
      if (from === undefined) throw usageError('give --from <revision>, or --with <namespace>');
      const range = { prefix, reveal, fromRevision: from, ...(to === undefined ? {} : { toRevision: to }) };
      const diff = await withClient(options, async (latchkey) => {
        const found = await latchkey.config(namespace).diff(range);
        if (found.changes.length === 0) await warnIfEmpty(latchkey, namespace, prefix, output);
        return found;
      });
      if (options.json) output.json(diff);
      else output.line(diffText(diff, `revision ${from} to ${to ?? diff.revision}`));
    });
}

async function diffNamespaces(options: GlobalOptions, pair: Pair, output: Output): Promise<void> {
  const { namespace, other, prefix, reveal } = pair;
  if (other.includes('/')) throw usageError('--with takes a namespace; put a key prefix on the first one');
  const [own = [], others = []] = await withClient(options, (latchkey) =>
    Promise.all([namespace, other].map((name) => latchkey.config(name).getAll(prefix, { reveal, mask: true }))),
  );
  // Two misspelt names must not pass for equal.
  if (own.length + others.length === 0)
    throw new CliError(EXIT_CODE.notFoundOrHeld, `nothing under ${namespace}/${prefix} or ${other}/${prefix}`);
  const { changes, notCompared } = compare(own, others, { isRevealed: reveal === true, isJson: options.json });
  if (options.json) return output.json({ namespace, with: other, changes, notCompared });
  for (const key of notCompared) output.line(`? ${printable(key)} is a secret in both; --reveal compares them`);
  if (changes.length > 0) output.line(diffText({ changes }, `from ${namespace} to ${other}`));
  else output.line(notCompared.length === 0 ? 'no differences' : 'no other differences');
}

function compare(own: readonly ConfigEntry[], others: readonly ConfigEntry[], display: Display): Comparison {
  const { isRevealed, isJson } = display;
  const byKey = (entries: readonly ConfigEntry[]): ReadonlyMap<string, ConfigEntry> =>
    new Map(entries.map((entry) => [entry.key, entry]));
  const [from, to] = [byKey(own), byKey(others)];
  const secrets = new SecretNames([...own, ...others].flatMap(({ key, secret }) => (secret === true ? key : [])));
  const shown = (entry: ConfigEntry | undefined): unknown => {
    if (entry === undefined || isRevealed) return entry?.value;
    const masked = secrets.maskedAtOnce(entry.key, entry.value);
    // Scripts copy values from the JSON, so a key that only lies below a secret, as `api.key.header`, stays readable.
    return isJson && typeof masked === 'string' && secrets.spelledLike(entry.key).length === 0 ? entry.value : masked;
  };
  const changes: ConfigDifference[] = [];
  const notCompared: string[] = [];
  for (const key of [...new Set([...from.keys(), ...to.keys()])].sort()) {
    const [before, after] = [from.get(key), to.get(key)];
    if (!isRevealed && before?.secret === true && after?.secret === true) notCompared.push(key);
    else if (before?.secret !== after?.secret || !isDeepStrictEqual(before?.value, after?.value)) {
      const type = before === undefined ? 'added' : after === undefined ? 'removed' : 'changed';
      const values = { before: shown(before), after: shown(after) };
      const isMasked = values.before !== before?.value || values.after !== after?.value;
      const secret = before?.secret ?? after?.secret;
      changes.push({
        key,
        type,
        ...values,
        ...(secret ? { secret } : isMasked && { secret: true, storedPlain: true }),
      });
    }
  }
  return { changes, notCompared };
}
