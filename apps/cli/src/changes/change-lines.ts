import type { ConfigDifference } from '@latchkey/sdk';
import { differingParts, partText, shortJson } from '../effects/value-parts.js';
import { printable } from '../output/printable.js';
import { lineOf } from './diff-text.js';

/** A comment that has to be shortened keeps its vital lines, such as deletions. A heading names a file or a service. */
export type Line = {
  readonly text: string;
  readonly isVital?: boolean;
  readonly isHeading?: boolean;
  readonly isAdvice?: boolean;
};

/** A reader no longer finds the difference in a longer line. */
const MAX_READABLE_CHARACTERS = 100;

/**
 * One line for each change, and below a long one its differing parts.
 * @param form `parts` leaves the whole values out of a long line
 */
export const changeLines = (changes: readonly ConfigDifference[], form: 'whole' | 'parts'): readonly Line[] =>
  changes.flatMap((change): readonly Line[] => {
    const { key, type, before, after } = change;
    const whole = lineOf(change);
    const parts = type === 'changed' ? differingParts(key, before, after) : [];
    const isShort = whole.length <= MAX_READABLE_CHARACTERS;
    const isVital = type === 'removed' || parts.some((part) => part.after === undefined);
    if (isShort || (type === 'changed' && parts.length === 0)) return [{ text: whole, isVital }];
    const short =
      type === 'changed' ? `~ ${printable(key)}` : `${whole[0]} ${printable(key)} = ${shortJson(after ?? before)}`;
    return [
      { text: form === 'whole' || type === 'added' ? whole : short, isVital },
      ...parts.map((part) => ({ text: `    ${partText(part)}`, isVital: part.after === undefined })),
    ];
  });
