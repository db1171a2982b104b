import type { KeyObject } from 'node:crypto';
import { statSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { codeOf, decodeText, NotText } from '@latchkey/text';
import { readEncryptionKeys } from './encryption-keys.js';
import { SECRET_VARIABLES } from './environment.js';
import { SettingsError } from './settings-error.js';

const KEYS_VARIABLE = 'LATCHKEY_ENCRYPTION_KEYS_FILE';
const MIN_INTERVAL_MS = 50;
/** A file that looks unchanged is still read this often, because a file system's times may be coarse or cached. */
const REREAD_INTERVAL_MS = 10_000;

type SecretFile = { readonly variable: string; readonly path: string };

/** Checks the `_FILE` settings again, so that a lost key is noticed while the node still has it, and not at its next start. */
export class SecretFiles {
  readonly #files: readonly SecretFile[];
  readonly #keys: ReadonlyMap<string, KeyObject>;
  /** The last read of each file that found no problem. */
  readonly #goodReads = new Map<string, { readonly version: string; readonly atMs: number }>();
  #found: readonly string[] = [];
  #nextCheckMs = 0;

  constructor(
    variables: Readonly<Record<string, string | undefined>>,
    keys: ReadonlyMap<string, KeyObject> = new Map(),
  ) {
    this.#keys = keys;
    this.#files = SECRET_VARIABLES.map((name) => ({ variable: `${name}_FILE`, path: variables[`${name}_FILE`] ?? '' }))
      // A pipe can be read only once.
      .filter(({ path }) => path !== '' && statSync(path, { throwIfNoEntry: false })?.isFile() === true);
  }

  /** The result of the last check. Starts the next in the background. */
  problems(): readonly string[] {
    if (this.#files.length > 0 && performance.now() >= this.#nextCheckMs) void this.#check();
    return this.#found;
  }

  async #check(): Promise<void> {
    this.#nextCheckMs = Infinity;
    this.#found = (await Promise.all(this.#files.map((file) => this.#problemsOf(file)))).flat();
    this.#nextCheckMs = performance.now() + MIN_INTERVAL_MS;
  }

  async #problemsOf({ variable, path }: SecretFile): Promise<string[]> {
    try {
      const { ino, size, ctimeMs } = await stat(path);
      const read = { version: `${ino}:${size}:${ctimeMs}`, atMs: performance.now() };
      const good = this.#goodReads.get(variable);
      if (good?.version === read.version && read.atMs < good.atMs + REREAD_INTERVAL_MS) return [];
      const text = decodeText(await readFile(path));
      const problems = variable === KEYS_VARIABLE ? this.#lostKeys(text, path) : [];
      if (problems.length === 0) this.#goodReads.set(variable, read);
      return problems;
    } catch (error) {
      if (error instanceof SettingsError) return [`it could not restart: ${error.message}`];
      if (error instanceof NotText) return [`it could not restart: ${variable} ${path}: ${error.message}`];
      const code = codeOf(error) ?? 'unknown error';
      const loss = variable === KEYS_VARIABLE ? ', and has its encryption keys only in memory' : '';
      return [`it cannot read ${variable} ${path} (${code}), so it could not restart${loss}`];
    }
  }

  #lostKeys(text: string, path: string): string[] {
    const { encryptionKeys: present } = readEncryptionKeys(text.trim(), path);
    return [...this.#keys]
      .filter(([id, key]) => present?.get(id)?.equals(key) !== true)
      .map(([id]) => `${path} no longer holds the encryption key "${id}", which the node loses at its next restart`);
  }
}
