/** The most fields in a request. The widest valid one has a dozen. */
export const MAX_REQUEST_FIELDS = 64;
const MAX_PART_FIELDS = 8;
/** The most fields in one object: more than fit in the largest value, 512 KiB. */
export const MAX_OBJECT_FIELDS = 100_000;
/**
 * The most JSON values in a request: more than fit in the largest change of settings, 1.25 MiB, with the fields around
 * its 10,000 values.
 */
export const MAX_PARTS = 750_000;
/** A shorter text parses quickly whatever it holds. */
export const MIN_SCANNED_CHARACTERS = 64 * 1024;

/**
 * Why a JSON text is refused unparsed, or null. Parsed, 3 MiB of small parts would take over 100 MiB.
 * @param requestDepth the level of the object that holds the request's own fields, counted from 1
 */
export function outlineProblem(text: string, requestDepth: number): string | null {
  if (text.length < MIN_SCANNED_CHARACTERS) return null;
  const outerFieldCounts: number[] = [];
  let fieldCount = 0;
  let partCount = 0;
  for (let index = 0; index < text.length && partCount <= MAX_PARTS; index += 1) {
    const character = text[index];
    if (character === '"') index = endOfString(text, index);
    else if (character === ',') partCount += 1;
    else if (character === '}' || character === ']') fieldCount = outerFieldCounts.pop() ?? 0;
    else if (character === '{' || character === '[') {
      // The first member has no comma before it.
      if (text[index + 1] !== '}' && text[index + 1] !== ']') partCount += 1;
      outerFieldCounts.push(fieldCount);
      fieldCount = 0;
    } else if (character === ':') {
      fieldCount += 1;
      if (outerFieldCounts.length === requestDepth && fieldCount > MAX_REQUEST_FIELDS)
        return `has unknown fields; no request has more than ${MAX_REQUEST_FIELDS}`;
      if (fieldCount > MAX_OBJECT_FIELDS) return `must not have an object of more than ${MAX_OBJECT_FIELDS} fields`;
    }
  }
  return partCount > MAX_PARTS ? `must not have more than ${MAX_PARTS} JSON values` : null;
}

/** Whether a part of a request has more fields or items than any operation or change has. */
export function isWide(part: unknown): boolean {
  if (typeof part !== 'object' || part === null) return false;
  return (Array.isArray(part) ? part : Object.keys(part)).length > MAX_PART_FIELDS;
}

/** The index of the closing quote, or the length of the text. */
function endOfString(text: string, start: number): number {
  for (let end = text.indexOf('"', start + 1); end >= 0; end = text.indexOf('"', end + 1)) {
    let backslashCount = 0;
    while (text[end - 1 - backslashCount] === '\\') backslashCount += 1;
    if (backslashCount % 2 === 0) return end;
  }
  return text.length;
}
