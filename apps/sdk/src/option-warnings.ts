import { InvalidArgumentError } from './errors/latchkey-error.js';

/**
 * Bounds memory and noise when a caller passes data in place of options. Each code has its own count, so that one
 * cannot silence the others.
 */
const MAX_WARNINGS = 100;
const warnedByCode = new Map<string, Set<string>>();

/** Emits a `LatchkeyWarning`, once per process and message. */
export function warnOnce(code: string, message: string): void {
  const warned = warnedByCode.get(code) ?? new Set<string>();
  if (warned.has(message) || warned.size >= MAX_WARNINGS) return;
  warnedByCode.set(code, warned.add(message));
  process.emitWarning(message, { type: 'LatchkeyWarning', code });
}

/**
 * Makes a check that warns about options that `call` does not have. The compiler keeps `known` equal to the options' type.
 * Reads and writes need none: their options go to the node, which refuses unknown ones.
 */
export function optionCheck<Options extends object>(
  call: string,
  known: Readonly<Record<keyof Options, true>>,
): (options: Options) => void {
  const names = Object.keys(known).join(', ');
  const warn = (what: string): void =>
    warnOnce('LATCHKEY_UNKNOWN_OPTION', `${call}() ignores ${what}; its options are { ${names} }`);
  return (options) => {
    if (options === null || options === undefined)
      throw new InvalidArgumentError(`${call}() takes an object { ${names} }`, { details: { field: 'options' } });
    if (typeof options !== 'object') return warn(`a ${typeof options} in place of its options`);
    for (const name in options) if (!Object.hasOwn(known, name)) warn(`the unknown option ${JSON.stringify(name)}`);
  };
}
