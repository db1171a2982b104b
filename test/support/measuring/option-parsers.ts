import { InvalidArgumentError } from 'commander';

/** Comma separated names. @throws InvalidArgumentError, which names the option, when one is none of `choices` */
export function listOf<Name extends string>(choices: readonly Name[]): (text: string) => readonly Name[] {
  return (text) =>
    text.split(',').map((word) => {
      const choice = choices.find((known) => known === word.trim());
      if (choice === undefined) throw new InvalidArgumentError(`${word} is none of ${choices.join(', ')}.`);
      return choice;
    });
}

/** @throws InvalidArgumentError */
export function positiveInteger(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError('It must be a whole number above 0.');
  return Number(text);
}

/** Comma separated. @throws InvalidArgumentError */
export function positiveIntegers(text: string): readonly number[] {
  return text.split(',').map(positiveInteger);
}

/** @throws InvalidArgumentError */
export function positiveNumber(text: string): number {
  const value = Number(text);
  if (!(value > 0)) throw new InvalidArgumentError('It must be a positive number.');
  return value;
}
