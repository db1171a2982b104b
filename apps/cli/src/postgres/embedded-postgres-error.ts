export type EmbeddedPostgresErrorCode =
  /** Something else listens on the port. */
  | 'portInUse'
  /** Another Postgres is using the data directory. */
  | 'dataDirectoryInUse'
  /** The directory is not empty, and is not a data directory that Latchkey created. */
  | 'notADataDirectory'
  /** The data was written by another major version of Postgres. */
  | 'otherVersion'
  /** A file or directory cannot be written or reached. */
  | 'permission'
  | 'diskFull'
  /** There are no Postgres binaries for this machine, or they do not run here. */
  | 'noBinaries'
  | 'startFailed';

/** Why the embedded Postgres did not start, in one line for a person. */
export class EmbeddedPostgresError extends Error {
  override readonly name = 'EmbeddedPostgresError';

  constructor(
    readonly code: EmbeddedPostgresErrorCode,
    message: string,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}

/** Converts a file system error on `path` to an `EmbeddedPostgresError`. */
export function fileSystemFailure(error: unknown, path: string): EmbeddedPostgresError {
  const code = error instanceof Error && 'code' in error ? String(error.code) : String(error);
  if (code === 'ENOSPC' || code === 'EDQUOT') {
    return new EmbeddedPostgresError('diskFull', `no space left for ${path}`, { cause: error });
  }
  return new EmbeddedPostgresError('permission', `cannot use ${path} (${code})`, { cause: error });
}
