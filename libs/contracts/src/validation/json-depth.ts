/** How deep stored JSON may nest. Reading takes any depth; whoever writes it again needs stack for each level, and would die of 2,000. */
export const MAX_JSON_DEPTH = 100;

/** Whether nobody could safely write this JSON again. */
export function isNestedTooDeep(value: unknown, levelsLeft = MAX_JSON_DEPTH): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return levelsLeft === 0 || Object.values(value).some((member) => isNestedTooDeep(member, levelsLeft - 1));
}
