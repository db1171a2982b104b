import { keysAbove } from '@latchkey/config/rules';
import { alteredText } from '@latchkey/contracts';
import { LatchkeyError, type ConfigClient } from '@latchkey/sdk';
import { CliError } from '../../cli-error.js';
import { EXIT_CODE } from '../../exit-code.js';
import { numberLiterals } from '../../arguments/json-value.js';

/** Refuses a number that was meant as text. Only the CLI knows how it was spelt. @throws CliError (aborted) */
export async function refuseAlteredNumber(
  config: ConfigClient,
  key: string,
  { text, value, isSecret }: { readonly text: string; readonly value: unknown; readonly isSecret: boolean },
): Promise<void> {
  const literals = typeof value === 'string' ? [] : numberLiterals(text);
  const respelled = literals.filter(({ literal }) => String(Number(literal)) !== literal);
  const held = respelled.length === 0 || isSecret ? undefined : await heldAt(config, key);
  for (const { literal, path } of respelled) {
    // A secret must come back as it was typed.
    const old = isSecret ? '' : path.reduce(memberOf, held);
    const problem = alteredText(literal, Number(literal), old);
    if (problem === null) continue;
    const fix = typeof value === 'number' || isSecret ? 'use --string' : 'put it in double quotes';
    const message = `nothing was written: ${isSecret ? 'a part of the secret' : literal} ${problem}. To store it as text, ${fix}; as a number, use --force`;
    throw new CliError(EXIT_CODE.aborted, message, 'STRICT_REFUSED', { canForce: true });
  }
}

/** A new item of a list is compared with the last one. */
const memberOf = (value: unknown, name: PropertyKey): unknown =>
  Object(value)[name] ?? (Array.isArray(value) ? value.at(-1) : undefined);

/** The value of the key, or of that field of an object above it. Undefined for a caller who may only write. */
async function heldAt(config: ConfigClient, key: string): Promise<unknown> {
  try {
    for (const each of [key, ...keysAbove(key).toReversed()]) {
      const entry = await config.get(each, { mask: true });
      const fields = key.slice(each.length).split('/').slice(1);
      if (entry !== null) return fields.reduce((value, name) => Object(value)[name], entry.value);
    }
  } catch (error) {
    if (!(error instanceof LatchkeyError) || error.code !== 'PERMISSION_DENIED') throw error;
  }
  return undefined;
}
