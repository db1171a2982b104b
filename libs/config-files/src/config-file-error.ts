/** A file that cannot be imported, or settings that a format cannot hold. The message names the place and the cause. */
export class ConfigFileError extends Error {
  override readonly name = 'ConfigFileError';
}
