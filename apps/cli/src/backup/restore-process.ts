import { CliError, failure } from '../cli-error.js';
import { EXIT_CODE } from '../exit-code.js';
import { runServerProgram } from './server-program.js';

/** Relative to the server's entry point. */
const RESTORE_ENTRY = './backup/restore-main.js';
const WRONG_SETTING_EXIT_CODE = 2;
/** LMDB prints its own errors around this line, not always with a line break. */
const REASON = /latchkey: (.*)/;

export type RestoreTarget = {
  readonly nodeId: string;
  readonly clusterId: string;
  /** `n1=http://host:7401,n2=…` */
  readonly peers: string;
} & RestoreStore;

type RestoreStore =
  | { readonly databaseUrl: string }
  | { readonly dataDir: string }
  | { readonly storageModule: string; readonly databaseUrl: string; readonly dataDir: string };

/** As the server's process prints it. */
export type RestoredNode = {
  readonly clusterId: string;
  readonly nodeId: string;
  readonly revision: number;
  readonly rowCount: number;
  readonly digest: string;
  readonly hasAuthentication: boolean;
  readonly encryptionKeyIds: readonly string[];
};

type Run = {
  readonly serverEntry: string;
  /** Null if other commands restore the other nodes, since all nodes must get the same revision. */
  readonly restoredAtMs: number | null;
  readonly signal: AbortSignal;
  /** Receives the number of bytes of the file that have been restored. */
  readonly onRead: (byteCount: number) => void;
};

/**
 * Restores a backup into one node's store, in a child process of the server bundle, which has the storage adapters. The database URL is
 * passed in the environment, where other users cannot see its password.
 * @throws CliError with the reason; no state is installed then
 */
export async function restoreOneNode(
  file: string,
  { nodeId, clusterId, peers, ...store }: RestoreTarget,
  { serverEntry, restoredAtMs, signal, onRead }: Run,
): Promise<RestoredNode> {
  const { code, stdout, stderr } = await runServerProgram(RESTORE_ENTRY, [file, String(restoredAtMs ?? 0)], {
    serverEntry,
    signal,
    onMessage: (byteCount) => onRead(Number(byteCount)),
    settings: {
      LATCHKEY_NODE_ID: nodeId,
      LATCHKEY_CLUSTER_ID: clusterId,
      LATCHKEY_PEERS: peers,
      ...storeSettings(store),
    },
  });
  if (signal.aborted) throw failure('interrupted; nothing was restored');
  if (code === 0) return JSON.parse(stdout) as RestoredNode;
  const reason = REASON.exec(stderr)?.[1] ?? stderr.trim();
  const exitCode = code === WRONG_SETTING_EXIT_CODE ? EXIT_CODE.usage : EXIT_CODE.failure;
  throw new CliError(exitCode, `node ${nodeId} was not restored: ${reason === '' ? `exit code ${code}` : reason}`);
}

function storeSettings(store: RestoreStore): Record<string, string> {
  const location = {
    LATCHKEY_DATA_DIR: 'dataDir' in store ? store.dataDir : '',
    LATCHKEY_DATABASE_URL: 'databaseUrl' in store ? store.databaseUrl : '',
  };
  if ('storageModule' in store) return { ...location, LATCHKEY_STORAGE: store.storageModule };
  const noOptions = { LATCHKEY_STORAGE_OPTIONS: '', LATCHKEY_STORAGE_OPTIONS_FILE: '' };
  return { ...location, ...noOptions, LATCHKEY_STORAGE: 'dataDir' in store ? 'embedded' : 'postgres' };
}
