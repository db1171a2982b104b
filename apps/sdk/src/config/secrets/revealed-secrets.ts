import querystring from 'node:querystring';
import { SECRET_MASK } from '@latchkey/contracts';

/** The length of the shortest part of a secret that is masked. A parser's error may quote only the start of a value. */
const FRAGMENT_CHARACTERS = 6;
const MAX_KEPT_CHARACTERS = 512 * 1024;
const BASE64 = /^[\w+/-]{12,}=*$/;
const MAX_TEXT_CHARACTERS = 2_000;

/**
 * The secrets that a client has revealed, so that they can be taken out of the process's own messages. That covers the usual
 * encodings and no others, which is enough for a log but not for text that goes to other callers.
 */
export class RevealedSecrets {
  readonly #spellings = new Set<string>();
  #characterCount = 0;
  #isComplete = true;

  /** A secret was revealed in a form that has no single values, such as an export. */
  addUnknown(): void {
    this.#isComplete = false;
    this.#spellings.clear();
  }

  add(value: unknown): void {
    if (!this.#isComplete || value === null || value === SECRET_MASK || value === '') return;
    if (typeof value === 'object') return Object.values(value).forEach((each) => this.add(each));
    const text = typeof value === 'string' ? value : JSON.stringify(value);
    const bytes = Buffer.from(text);
    // Within longer text, such as `user:password`, Base64 depends on the position.
    const shifted = [0, 1, 2].map((start) => bytes.subarray(start, bytes.length - ((bytes.length - start) % 3)));
    const encoded = shifted.flatMap((each) => [each.toString('base64'), each.toString('base64url')]);
    const escaped = [JSON.stringify(text).slice(1, -1), encodeURIComponent(bytes.toString()), bytes.toString('hex')];
    const decoded = [
      querystring.unescape(text),
      ...(BASE64.test(text) ? [Buffer.from(text, 'base64').toString()] : []),
    ];
    for (const spelling of [text, ...decoded, ...escaped, ...encoded].map((each) => each.toLowerCase())) {
      if (spelling !== '' && !this.#spellings.has(spelling)) this.#characterCount += spelling.length;
      if (spelling !== '') this.#spellings.add(spelling);
    }
    if (this.#characterCount > MAX_KEPT_CHARACTERS) this.addUnknown();
  }

  /** Masks the secrets in a text. Returns null if not all secrets are known. */
  masked(whole: string): string | null {
    if (!this.#isComplete) return null;
    const characters = whole.slice(0, MAX_TEXT_CHARACTERS).split('');
    const hidden = new Set<number>();
    for (const spelling of this.#spellings) {
      const length = Math.min(FRAGMENT_CHARACTERS, spelling.length);
      for (let at = 0; at + length <= characters.length; at += 1)
        if (spelling.includes(whole.slice(at, at + length).toLowerCase()))
          for (let offset = 0; offset < length; offset += 1) hidden.add(at + offset);
    }
    return characters.map((each, at) => (!hidden.has(at) ? each : hidden.has(at - 1) ? '' : SECRET_MASK)).join('');
  }
}
