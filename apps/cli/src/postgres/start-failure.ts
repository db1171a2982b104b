import { EmbeddedPostgresError, type EmbeddedPostgresErrorCode } from './embedded-postgres-error.js';

/** A failed start. `mayPass` is true if the failure may be temporary, so that a retry can succeed. */
export type StartFailure = { readonly error: EmbeddedPostgresError; readonly mayPass: boolean };

type Symptom = {
  readonly pattern: RegExp;
  readonly code: EmbeddedPostgresErrorCode;
  readonly message: (place: StartPlace) => string;
  readonly mayPass: boolean;
};

export type StartPlace = { readonly directory: string; readonly port: number; readonly logFile: string };

/** Known errors in the server's log. The first match wins, so causes are listed before their consequences. */
const SYMPTOMS: readonly Symptom[] = [
  {
    pattern: /pre-existing shared memory block/,
    code: 'dataDirectoryInUse',
    message: ({ directory }) => `processes of a killed Postgres still use ${directory}`,
    mayPass: true,
  },
  {
    pattern: /lock file "postmaster.pid" already exists/,
    code: 'dataDirectoryInUse',
    message: ({ directory }) => `another Postgres is starting on ${directory}`,
    mayPass: false,
  },
  {
    pattern: /lock file "postmaster.pid" is empty/,
    code: 'dataDirectoryInUse',
    message: ({ directory }) =>
      `postmaster.pid in ${directory} is empty, as after a crash; delete it unless a Postgres is starting there`,
    mayPass: false,
  },
  {
    pattern: /could not bind|could not create any TCP\/IP sockets/,
    code: 'portInUse',
    message: ({ port }) => `port ${port} is in use; Postgres needs it`,
    mayPass: false,
  },
  {
    pattern: /not compatible with this version|incompatible with server/,
    code: 'otherVersion',
    message: ({ directory }) => `${directory} was written by another version of Postgres`,
    mayPass: false,
  },
  {
    pattern: /No space left on device|Disk quota exceeded/,
    code: 'diskFull',
    message: ({ directory }) => `no space left for ${directory}`,
    mayPass: false,
  },
  {
    pattern: /error while loading shared libraries: .*/,
    code: 'noBinaries',
    message: ({ logFile }) => `the embedded Postgres does not run on this machine, see ${logFile}`,
    mayPass: false,
  },
  {
    pattern: /Permission denied|invalid permissions|wrong ownership/,
    code: 'permission',
    message: ({ directory, logFile }) => `Postgres may not use ${directory}, see ${logFile}`,
    mayPass: false,
  },
];

/** Says in one line why the server did not start, from what it wrote to its log. */
export function startFailure(log: string, place: StartPlace): StartFailure {
  const symptom = SYMPTOMS.find(({ pattern }) => pattern.test(log));
  if (symptom !== undefined) {
    return { error: new EmbeddedPostgresError(symptom.code, symptom.message(place)), mayPass: symptom.mayPass };
  }
  const lines = log.split('\n').filter((line) => line.trim() !== '');
  const reason = lines.find((line) => /(FATAL|PANIC):/.test(line)) ?? lines.at(-1) ?? 'it wrote nothing';
  const message = `Postgres did not start on ${place.directory}: ${reason.replace(/^.*?(FATAL|PANIC): +|^but /, '')}`;
  return { error: new EmbeddedPostgresError('startFailed', message), mayPass: false };
}
