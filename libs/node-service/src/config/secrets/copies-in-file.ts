// A file can repeat a secret's value under another name, as through a YAML anchor or in a URL.
import { settingJson } from '@latchkey/config/jobs';
import { SECRET_MASK, type ConfigNote, type WireDifference } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { isSecretValue } from '@latchkey/state-machine';
import { warningAbout } from '../settings/warning-text.js';
import { markedChange } from './marked-change.js';
import { jsonBytes } from './secret-fields.js';

/** A shorter value could equal others by chance. */
const MIN_CHARACTERS = 4;
/** Only a value of this length is looked for inside other text. */
const MIN_PART_CHARACTERS = 8;
const MAX_SEARCHED_SECRETS = 100;
const CREDENTIAL = /(password|secret|token)$/;
const MASK_JSON = jsonBytes(SECRET_MASK);

const lastNameOf = (key: string): string =>
  key
    .toLowerCase()
    .split(/[/._-]/)
    .at(-1) ?? '';

/** The secrets that one file gives in plain text. The caller has supplied them, so no comparison here confirms a guess. */
export class FileSecrets {
  readonly #namesByText = new Map<string, Set<string>>();

  add(key: string, plain: Uint8Array): void {
    const value = settingJson(plain);
    if (typeof value !== 'string' || value.length < MIN_CHARACTERS || value === SECRET_MASK) return;
    const text = JSON.stringify(value);
    if (this.#namesByText.size < MAX_SEARCHED_SECRETS)
      this.#namesByText.set(text, (this.#namesByText.get(text) ?? new Set<string>()).add(lastNameOf(key)));
  }

  get isEmpty(): boolean {
    return this.#namesByText.size === 0;
  }

  /**
   * Whether a value copies a secret of the same name, as when `defaults/password` has the value of `db/password`. A
   * `db/user` that happens to equal it does not count, because its readers expect plain text.
   */
  isTwin(key: string, value: Uint8Array): boolean {
    return (
      CREDENTIAL.test(lastNameOf(key)) &&
      this.#namesByText.get(Buffer.from(value).toString())?.has(lastNameOf(key)) === true
    );
  }

  /** Returns the same bytes unless they contain one of the secrets. */
  masked(value: Uint8Array | null): Uint8Array | null {
    if (value === null || this.isEmpty || isSecretValue(value)) return value;
    const text = Buffer.from(value).toString();
    const isIn = (quoted: string): boolean =>
      text.includes(quoted.length - 2 < MIN_PART_CHARACTERS ? quoted : quoted.slice(1, -1));
    return [...this.#namesByText.keys()].some(isIn) ? MASK_JSON : value;
  }

  *maskedChanges(
    given: readonly WireDifference[],
    remedy: string = 'store it with --secret too',
  ): Steps<{ readonly changes: readonly WireDifference[]; readonly notes: readonly ConfigNote[] }> {
    if (this.isEmpty) return { changes: given, notes: [] };
    const [changes, copies] = [new Array<WireDifference>(), new Array<string>()];
    for (const change of given) {
      const after = this.masked(change.after);
      if (after !== change.after) copies.push(change.key);
      changes.push(markedChange(change, { before: change.before, after }));
      yield;
    }
    const advice = `holds in plain text the value that the file gives for a secret; ${remedy}`;
    return { changes, notes: warningAbout('PLAIN_COPY', copies, (named) => `${named}: ${advice}`) };
  }
}
