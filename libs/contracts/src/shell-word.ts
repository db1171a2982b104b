/**
 * Quotes text, if necessary, for a command that the user will paste into bash, zsh or fish. Quotes and backslashes stand
 * outside the quotes, because fish reads escapes inside them. zsh expands a leading "=", and fish a leading "%".
 */
export const shellWord = (text: string): string =>
  /^(?![=%])[\w@%+=:,./-]+$/.test(text)
    ? text
    : text.replaceAll(/(['\\])|[^'\\]+/g, (part, special) => (special ? `\\${part}` : `'${part}'`)) || "''";
