import { randomUUID } from 'node:crypto';
import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { warnOnce } from '../../option-warnings.js';
import type { ConfigState } from './config-feed.js';

const FORMAT = 1;

/** Keeps the last valid state on disk. Trouble with the file is a warning: the service can run without it. */
export class LastKnownGoodFile {
  #pending: ConfigState | null = null;
  #writing: Promise<void> = Promise.resolve();

  /** @param scope identifies the settings, so that the file of other settings is not taken for them */
  constructor(
    private readonly path: string,
    private readonly scope: readonly string[],
  ) {}

  async load(): Promise<(ConfigState & { readonly ageMs: number }) | null> {
    try {
      const { format, scope, savedAt, revision, settings } = JSON.parse((await readFile(this.path, 'utf8')).trim());
      const ageMs = Math.max(1, Date.now() - Date.parse(savedAt));
      const isWhole =
        Number.isFinite(ageMs) &&
        Number.isInteger(revision) &&
        Array.isArray(settings) &&
        settings.every((each) => typeof each?.key === 'string' && 'value' in each);
      if (format !== FORMAT || !isWhole) throw new Error(`it is not a file of format ${FORMAT}`);
      if (JSON.stringify(scope) !== JSON.stringify(this.scope))
        throw new Error('it holds other namespaces or another path');
      return { revision, settings, ageMs };
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') this.#warn('ignoring', error);
      return null;
    }
  }

  /** Resolves when this state, or a later one, is on disk. Never rejects. */
  save(state: ConfigState): Promise<void> {
    if (this.#pending === null) this.#writing = this.#writing.then(() => this.#write());
    this.#pending = state;
    return this.#writing;
  }

  async #write(): Promise<void> {
    const content = { format: FORMAT, scope: this.scope, savedAt: new Date().toISOString(), ...this.#pending };
    this.#pending = null;
    const draft = `${this.path}.${randomUUID()}`;
    try {
      await mkdir(dirname(this.path), { recursive: true });
      await writeFile(draft, JSON.stringify(content), { mode: 0o600, flush: true });
      await rename(draft, this.path);
    } catch (error) {
      this.#warn('cannot write', error);
      await rm(draft, { force: true }).catch(() => undefined);
    }
  }

  #warn(action: string, error: unknown): void {
    warnOnce(
      'LATCHKEY_LAST_KNOWN_GOOD',
      `${action} the last-known-good file ${this.path}: ${codeOf(error) ?? String(error)}`,
    );
  }
}

const codeOf = (error: unknown): string | undefined =>
  typeof error === 'object' && error !== null && 'code' in error ? String(error.code) : undefined;
