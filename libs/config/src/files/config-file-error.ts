/** A file that cannot be imported, or settings that a format cannot hold. The message names the place and the cause. */
export class ConfigFileError extends Error {
  override readonly name = 'ConfigFileError';
}

/** For formats without an escape for it: UTF-8 would turn it into U+FFFD. @throws ConfigFileError */
export function refuseLoneSurrogate(key: string, text: string): void {
  if (/\p{Cs}/u.test(text))
    throw new ConfigFileError(
      `${JSON.stringify(key)} has a lone surrogate, which this format cannot hold; export as json`,
    );
}
