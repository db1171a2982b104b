import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
  validForDays,
  type PemPair,
  type Validity,
} from '../../apps/cli/src/certificates/authority.js';

/** PEM texts, and files that hold them. */
export type TestCertificate = PemPair & {
  readonly certFile: string;
  readonly keyFile: string;
  readonly ca: string;
  readonly caFile: string;
};

export const EXPIRED: Validity = { notBefore: new Date('2020-01-01Z'), notAfter: new Date('2021-01-01Z') };

/** A CA in a temporary directory. */
export class TestAuthority {
  readonly directory = mkdtempSync(join(tmpdir(), 'latchkey-certificates-'));
  readonly ca: string;
  readonly caFile: string;
  private fileCount = 0;

  private constructor(private readonly pair: PemPair) {
    this.ca = pair.cert;
    this.caFile = this.write(pair.cert);
  }

  static async create(validity = validForDays(400)): Promise<TestAuthority> {
    return new TestAuthority(await createAuthority(validity));
  }

  async node(
    id = 'n1',
    { hosts = ['127.0.0.1', 'localhost'], validity = validForDays(365) } = {},
  ): Promise<TestCertificate> {
    return this.save(await issueNodeCertificate(this.pair, { id, hosts }, validity));
  }

  /** The subject is `CN=<name>`. */
  async client(name: string, validity = validForDays(365)): Promise<TestCertificate> {
    return this.save(await issueClientCertificate(this.pair, name, validity));
  }

  /** Returns the path of a new file. */
  write(content: string | Uint8Array): string {
    this.fileCount += 1;
    const path = join(this.directory, `${this.fileCount}.pem`);
    writeFileSync(path, content);
    return path;
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }

  private save(pair: PemPair): TestCertificate {
    return {
      ...pair,
      certFile: this.write(pair.cert),
      keyFile: this.write(pair.key),
      ca: this.ca,
      caFile: this.caFile,
    };
  }
}

/** The variables that turn on TLS for one port of a node. */
export function tlsVariables(
  port: 'CLIENT' | 'PEER',
  files: Pick<TestCertificate, 'certFile' | 'keyFile' | 'caFile'>,
  mode = 'required',
): Record<string, string> {
  return {
    [`LATCHKEY_${port}_TLS_CERT_FILE`]: files.certFile,
    [`LATCHKEY_${port}_TLS_KEY_FILE`]: files.keyFile,
    [`LATCHKEY_${port}_TLS_CA_FILE`]: files.caFile,
    [`LATCHKEY_${port}_TLS_MODE`]: mode,
  };
}
