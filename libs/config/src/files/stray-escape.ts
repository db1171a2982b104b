// Detects a backslash that was unintentionally read as an escape, as in "CORP\tom". Tabs and line breaks are often intended, so they
// count only in a value that looks like a path or an account name.

const SHAPES: readonly RegExp[] = [
  // A path on a drive, and one on a share.
  /^[A-Za-z]:(\\[^\p{Cc}]*)?\p{Cc}\w/u,
  /^\\[^ \p{Cc}]*\p{Cc}\w/u,
  // DOMAIN\user, and folder\file.ext.
  /^[A-Z][A-Z\d_-]+\p{Cc}[a-z][\w.-]*$/u,
  /^([\w-]+|\.\.?)\p{Cc}[a-z][\w-]*\.[a-z]{2,4}$/u,
  // Backspace, form feed and vertical tab; a carriage return without a line feed.
  /[\b\f\v]\w|\w[\b\f\v]|\w\r\w/,
];

/** @param value as it was read */
export function hasStrayEscape(value: unknown): boolean {
  if (typeof value === 'string') return /\p{Cc}/u.test(value) && SHAPES.some((shape) => shape.test(value));
  return typeof value === 'object' && value !== null && Object.values(value).some(hasStrayEscape);
}
