import { randomUUID } from 'node:crypto';
import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { SECRET_MASK } from '@latchkey/contracts';
import { codeOf, decodeText } from '@latchkey/text';
import { warnOnce } from '../../options/option-warnings.js';
import type { ConfigState, SourcedSetting } from './config-feed.js';
import type { RevealOptions } from '../secrets/reveal.js';
import { isMasked } from '../secrets/withheld.js';

const FORMAT = 1;

type Saved = ConfigState & {
  readonly ageMs: number;
  readonly missingSecrets: readonly string[];
  readonly savedHistoryId?: string;
};

/** Keeps the last valid state on disk. Trouble with the file is a warning: the service can run without it. */
export class LastKnownGoodFile {
  #pending: (ConfigState & { readonly savedAt: string; readonly historyId?: string }) | null = null;
  #writing: Promise<void> = Promise.resolve();

  /** @param scope identifies the settings, so that the file of other settings is not taken for them */
  constructor(
    private readonly path: string,
    private readonly scope: readonly string[],
    private readonly secrets: RevealOptions & { readonly lastKnownGoodSecrets?: boolean },
  ) {}

  async load(): Promise<Saved | null> {
    try {
      const { format, scope, savedAt, historyId, revision, settings } = JSON.parse(
        decodeText(await readFile(this.path)),
      );
      const ageMs = Math.max(1, Date.now() - Date.parse(savedAt));
      const isWhole =
        Number.isFinite(ageMs) &&
        Number.isInteger(revision) &&
        Array.isArray(settings) &&
        settings.every((each) => typeof each?.key === 'string' && 'value' in each);
      if (format !== FORMAT || !isWhole) throw new Error(`it is not a file of format ${FORMAT}`);
      if (JSON.stringify(scope) !== JSON.stringify(this.scope))
        throw new Error('it holds other namespaces or another path');
      const kept = this.#masked(settings);
      const missing = this.secrets.reveal === true ? kept.filter(isMasked) : [];
      const history = typeof historyId === 'string' && { savedHistoryId: historyId };
      return { ...history, revision, settings: kept, ageMs, missingSecrets: missing.map(({ key }) => key) };
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') this.#warn('ignoring', error);
      return null;
    }
  }

  /** Resolves when this state, or a later one, is on disk. Never rejects. A stale state is dated back by its age. */
  save({ revision, settings }: ConfigState, staleMs: number = 0, historyId: string | null = null): Promise<void> {
    if (this.#pending === null) this.#writing = this.#writing.then(() => this.#write());
    this.#pending = {
      savedAt: new Date(Date.now() - staleMs).toISOString(),
      ...(historyId !== null && { historyId }),
      revision,
      settings: this.#masked(settings),
    };
    return this.#writing;
  }

  #masked(settings: readonly SourcedSetting[]): readonly SourcedSetting[] {
    if (this.secrets.reveal === true && this.secrets.lastKnownGoodSecrets === true) return settings;
    return settings.map((setting) => (setting.secret === true ? { ...setting, value: SECRET_MASK } : setting));
  }

  async #write(): Promise<void> {
    const content = { format: FORMAT, scope: this.scope, ...this.#pending };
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
    // The parser's message quotes the file, which may hold a secret.
    const cause = error instanceof SyntaxError ? 'SyntaxError: it is not JSON' : (codeOf(error) ?? String(error));
    warnOnce('LATCHKEY_LAST_KNOWN_GOOD', `${action} the last-known-good file ${this.path}: ${cause}`);
  }
}
