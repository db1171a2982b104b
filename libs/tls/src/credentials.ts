import type { X509Certificate } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '@latchkey/text';
import { whyHandshakeFails } from './handshake.js';
import { readKeyMaterial, whyChainFails, type KeyMaterial, type TlsFiles } from './key-material.js';
import { TlsFileError } from './pem-file.js';

const POLL_INTERVAL_MS = 1_000;
const EXPIRY_WARNING_MS = 30 * 86_400_000;
const EXPIRY_WARNING_SHARE = 0.2;

export type ReloadLog = { info(message: string): void; warn(message: string): void };

/** The last valid certificate, key and CAs that a listener's files held. */
export class TlsCredentials {
  readonly #files: TlsFiles;
  #material: KeyMaterial;
  #loadedVersion = '';
  #reportedProblem = '';
  #clientProblem: string | null = null;

  /** @throws TlsFileError */
  constructor(files: TlsFiles) {
    this.#files = files;
    this.#material = readKeyMaterial(files);
  }

  /** The same object until a reload. */
  get pem(): KeyMaterial['pem'] {
    return this.#material.pem;
  }

  /** Describes the certificate, and each CA, that is near the end of its lifetime. */
  expiring(): string[] {
    const { certificate, issuers, authorities } = this.#material;
    return [certificate, ...issuers, ...authorities].filter(expiresSoon).map((each) => {
      const file = authorities.includes(each) ? this.#files.caFile : this.#files.certFile;
      const what = `${each === certificate ? 'the certificate' : 'a CA'} in ${file}`;
      return `${what} is valid only until ${expiryOf(each)}; replace it`;
    });
  }

  /** Describes why the present files were not loaded, or why clients will refuse those that were. */
  refused(): string[] {
    if (this.#reportedProblem === '') return this.#clientProblem === null ? [] : [this.#clientProblem];
    return [`its TLS files are invalid, so it could not restart: ${this.#reportedProblem}`];
  }

  /** Tries the loaded files in a handshake, which the constructor cannot wait for. @throws TlsFileError on the peer port */
  verify(): Promise<void> {
    return this.#verify(this.#material);
  }

  async #verify({ certificate, issuers, authorities, pem }: KeyMaterial): Promise<void> {
    const { certFile, peerId } = this.#files;
    const problem =
      peerId === null
        ? await whyChainFails({ certificate, key: pem.key }, [...issuers, ...authorities], ['server'])
        : await whyHandshakeFails(pem, ['server', 'client']);
    const message = problem && `the certificate in ${certFile} ${problem}`;
    // Only a warning on the client port: a client may trust another chain, or the certificate itself.
    if (peerId === null) this.#clientProblem = message;
    else if (message !== null) throw new TlsFileError('cert', message);
  }

  /**
   * Reloads changed files until the returned function is called. It polls, because `fs.watch` misses the swap of a parent
   * symlink, which is how Kubernetes updates a mounted secret.
   */
  watch(log: ReloadLog): () => void {
    let isWatching = true;
    const { certFile, keyFile, caFile } = this.#files;
    const poll = async (): Promise<void> => {
      const version = (await Promise.all([certFile, keyFile, caFile].map(fileVersion))).join();
      if (!isWatching) return;
      if (version !== this.#loadedVersion) await this.#reload(version, log);
      if (isWatching) timer.refresh();
    };
    const timer = setTimeout(() => void poll(), POLL_INTERVAL_MS).unref();
    return () => {
      isWatching = false;
      clearTimeout(timer);
    };
  }

  /** A refused version is retried at each poll, because a certificate may become valid without changing. */
  async #reload(version: string, log: ReloadLog): Promise<void> {
    try {
      const material = readKeyMaterial(this.#files);
      await this.#verify(material);
      this.#loadedVersion = version;
      this.#reportedProblem = '';
      if (isDeepStrictEqual(material.pem, this.pem)) return;
      this.#material = material;
      log.info(`TLS files reloaded: ${this.#files.certFile} is valid until ${expiryOf(material.certificate)}`);
    } catch (error) {
      const problem = messageOf(error);
      if (problem !== this.#reportedProblem) log.warn(`TLS files not reloaded, keeping the previous ones: ${problem}`);
      this.#reportedProblem = problem;
    }
  }
}

async function fileVersion(path: string | null): Promise<string> {
  const stats = path === null ? null : await stat(path).catch(() => null);
  return stats === null ? 'absent' : `${stats.ino}:${stats.size}:${stats.ctimeMs}`;
}

const expiryOf = ({ validTo }: X509Certificate): string => new Date(validTo).toISOString();

/** The share keeps short-lived certificates quiet: cert-manager renews them with a third of their lifetime left. */
function expiresSoon({ validFrom, validTo }: X509Certificate): boolean {
  const lifetimeMs = Date.parse(validTo) - Date.parse(validFrom);
  return Date.parse(validTo) - Date.now() < Math.min(EXPIRY_WARNING_MS, lifetimeMs * EXPIRY_WARNING_SHARE);
}
