/** The backup cannot be restored as requested. Nothing was written. */
export class RestoreRefused extends Error {
  override readonly name = 'RestoreRefused';
}
