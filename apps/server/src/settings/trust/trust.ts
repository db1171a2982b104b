import { readFile, stat } from 'node:fs/promises';
import type { JWTPayload } from 'jose';
import type { Admission, PartLogger } from '@latchkey/node-service';
import { decodeText, messageOf } from '@latchkey/text';
import { admit, verifiedClaims } from './admit.js';
import { IssuerKeys, type KeyStore } from './issuer-keys.js';
import { parseTrustRules, type TrustRule } from './trust-rules.js';

const POLL_INTERVAL_MS = 1_000;
const MAX_FILE_BYTES = 1024 * 1024;

/** The last valid rules of `LATCHKEY_TRUST_FILE`, and the keys of their issuers. */
export class Trust {
  rules: readonly TrustRule[] = [];
  issuers: ReadonlyMap<string, IssuerKeys> = new Map();
  /** Null until the node has started, and so on a standby. */
  store: KeyStore | null = null;
  /** Includes former issuers, so that a file that was read while half written costs no keys. */
  private readonly known = new Map<string, IssuerKeys>();
  private text: string | null = null;
  private problem: string | null = null;
  private timer: NodeJS.Timeout | undefined;
  private isClosed = false;

  private constructor(
    private readonly path: string,
    private readonly logger: PartLogger,
  ) {}

  /** Reads the file, and follows it until `close`. @throws Error if it is invalid */
  static async open(path: string, logger: PartLogger): Promise<Trust> {
    const trust = new Trust(path, logger);
    await trust.read();
    if (trust.problem !== null) throw new Error(trust.problem);
    trust.follow();
    return trust;
  }

  close(): void {
    this.isClosed = true;
    clearTimeout(this.timer);
  }

  problems(): string[] {
    if (this.problem === null) return [];
    return [`its trust file is invalid, so it keeps the previous rules and could not restart: ${this.problem}`];
  }

  issuerProblems(): string[] {
    return [...this.issuers.values()].flatMap(({ problem }) => problem ?? []);
  }

  /** @throws WireError UNAUTHENTICATED; UNAVAILABLE if the issuer's keys are needed and cannot be fetched */
  async admit(jwt: string, extended?: string): Promise<Admission> {
    return this.admitVerified(await verifiedClaims(jwt, this.issuers, extended));
  }

  /** @throws WireError UNAUTHENTICATED */
  admitVerified(claims: JWTPayload): Admission {
    return { ...admit(claims, this.rules), issuer: this.issuers.get(claims.iss ?? '')?.id ?? '' };
  }

  /** Polls, because `fs.watch` misses the swap of a parent symlink, which is how Kubernetes updates a mounted file. */
  private follow(): void {
    if (this.isClosed) return;
    for (const keys of this.issuers.values()) keys.poll();
    const poll = async (): Promise<void> => {
      const { problem, rules } = this;
      await this.read();
      if (this.problem !== null && this.problem !== problem)
        this.logger.warn(`trust file not reloaded: ${this.problem}`);
      if (this.rules !== rules) this.logger.info('trust file reloaded', { rules: this.rules.length });
      this.follow();
    };
    this.timer = setTimeout(() => void poll(), POLL_INTERVAL_MS).unref();
  }

  private async read(): Promise<void> {
    const before = this.text;
    this.text = null;
    try {
      const stats = await stat(this.path);
      if (!stats.isFile() || stats.size > MAX_FILE_BYTES)
        throw new Error(`must be a file of at most ${MAX_FILE_BYTES} bytes`);
      this.text = decodeText(await readFile(this.path));
      if (this.text === before) return;
      this.use(parseTrustRules(this.text, this.path));
      this.problem = null;
    } catch (error) {
      this.problem = `${this.path}: ${messageOf(error)}`;
    }
  }

  private use(rules: readonly TrustRule[]): void {
    const issuers = new Map<string, IssuerKeys>();
    for (const { issuer } of rules) {
      const keys = this.known.get(issuer.url) ?? new IssuerKeys(issuer, this.logger, () => this.store);
      keys.issuer = issuer;
      for (const map of [this.known, issuers]) map.set(issuer.url, keys);
    }
    [this.rules, this.issuers] = [rules, issuers];
  }
}
