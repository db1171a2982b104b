import { createHash, randomInt, randomUUID } from 'node:crypto';
import {
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import {
  logIndex,
  LogStoreError,
  rememberedClaims,
  term,
  type DurableState,
  type RememberedClaim,
  type StoreIdentity,
} from 'latchkey/replica';

const CHECKSUM_BYTES = 32;

/** By key in hexadecimal, which sorts as the bytes do. */
export type Rows = Map<string, Uint8Array>;
type History = DurableState & { readonly rows: Rows };
export type State = History & Omit<StoreIdentity, 'isNew' | 'claims'> & { readonly claims: readonly RememberedClaim[] };

export function emptyHistory(): History {
  const base = { index: logIndex(0), term: term(0) };
  return { hardState: { currentTerm: term(0), votedFor: null }, base, entries: [], checkpoint: null, rows: new Map() };
}

export function withClaim(claims: readonly RememberedClaim[], epoch: number): readonly RememberedClaim[] {
  return rememberedClaims(claims, { epoch, mark: randomInt(2 ** 48 - 1) });
}

/** All of a node's state in one file, which every change replaces atomically. */
export class StateFile {
  #epoch = 0;

  constructor(private readonly path: string) {}

  /** Raises the epoch, which fences the process that claimed the file before. */
  claim(): State {
    mkdirSync(dirname(this.path), { recursive: true });
    const state = existsSync(this.path) ? this.#load() : newState();
    this.#epoch = state.epoch + 1;
    this.#save({ ...state, epoch: this.#epoch, claims: withClaim(state.claims, this.#epoch) });
    return state;
  }

  read(): State {
    const state = this.#load();
    if (state.epoch !== this.#epoch) throw new LogStoreError('fenced', `another process has claimed ${this.path}`);
    return state;
  }

  async update(change: (state: State) => Partial<State>): Promise<void> {
    const state = this.read();
    this.#save({ ...state, ...change(state) });
  }

  #load(): State {
    const bytes = failingAs('unavailable', () => readFileSync(this.path));
    const body = bytes.subarray(CHECKSUM_BYTES);
    if (!checksumOf(body).equals(bytes.subarray(0, CHECKSUM_BYTES)))
      throw new LogStoreError('corrupt', `${this.path} has a wrong checksum`);
    return deserialize(body);
  }

  #save(state: State): void {
    const body = serialize(state);
    failingAs('outcomeUnknown', () => {
      writeFileSync(`${this.path}.new`, Buffer.concat([checksumOf(body), body]), { flush: true });
      renameSync(`${this.path}.new`, this.path);
      // The rename is durable only once the directory is.
      const directory = openSync(dirname(this.path), 'r');
      try {
        fsyncSync(directory);
      } finally {
        closeSync(directory);
      }
    });
  }
}

function newState(): State {
  const membership = { founders: null, joinedIndex: logIndex(0), wantsVoteBack: false, peers: [] };
  return { ...emptyHistory(), ...membership, storeId: randomUUID(), epoch: 0, claims: [], lost: null };
}

function failingAs<Result>(code: LogStoreError['code'], action: () => Result): Result {
  try {
    return action();
  } catch (cause) {
    throw new LogStoreError(code, String(cause), { cause });
  }
}

const checksumOf = (bytes: Buffer): Buffer => createHash('sha256').update(bytes).digest();
