import 'reflect-metadata';
import { KeyObject, webcrypto } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import * as x509 from '@peculiar/x509';
import { afterAll, expect, it } from 'vitest';
import { issueNodeCertificate, validForDays, type Validity } from '../../../apps/cli/src/certificates/authority.js';
import { CertificateDirectory } from '../../../apps/cli/src/certificates/certificate-directory.js';
import { TlsCredentials } from '../../../libs/tls/src/index.js';
import { EXPIRED, TestAuthority } from '../../support/certificates.js';
import { awkwardDirectory } from '../../support/scratch.js';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
const files = await TestAuthority.create();
afterAll(() => files.remove());

async function authorities(usages: string[]) {
  const generate = (): Promise<webcrypto.CryptoKeyPair> =>
    webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const [rootKeys, keys] = [await generate(), await generate()];
  const isCa = new x509.BasicConstraintsExtension(true);
  const common = { issuer: 'CN=root', signingKey: rootKeys.privateKey, signingAlgorithm: ALGORITHM };
  const root = await x509.X509CertificateGenerator.create({
    ...common,
    ...validForDays(400),
    subject: 'CN=root',
    publicKey: rootKeys.publicKey,
    extensions: [isCa],
  });
  const intermediate = (period: Validity): Promise<string> =>
    x509.X509CertificateGenerator.create({
      ...common,
      ...period,
      subject: 'CN=middle',
      publicKey: keys.publicKey,
      extensions: [isCa, new x509.ExtendedKeyUsageExtension(usages)],
    }).then((made) => made.toString('pem'));
  const key = KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' });
  return { root, intermediate, key };
}

async function loadUnder(usages: string[], validity: Validity = validForDays(400)): Promise<TlsCredentials> {
  const { root, intermediate, key } = await authorities(usages);
  const node = await issueNodeCertificate(
    { cert: await intermediate(validForDays(400)), key },
    { id: 'n1', hosts: [] },
    validForDays(90),
  );
  return new TlsCredentials({
    certFile: files.write(node.cert + (await intermediate(validity))),
    keyFile: files.write(node.key),
    caFile: files.write(root.toString('pem')),
    peerId: 'n1',
  });
}

it('refuses a peer certificate under an intermediate CA that a handshake would refuse', async () => {
  await expect(loadUnder([serverAuth])).rejects.toThrow('"CN=middle", which lacks the extended key usage clientAuth');
  await expect(loadUnder([clientAuth])).rejects.toThrow('which lacks the extended key usage serverAuth');
  await expect(loadUnder([serverAuth, clientAuth], EXPIRED)).rejects.toThrow('which expired');
});

it('accepts an intermediate CA with both usages, and warns before it expires', async () => {
  const credentials = await loadUnder([serverAuth, clientAuth], { ...validForDays(5), notBefore: EXPIRED.notBefore });
  expect(credentials.expiring()).toEqual([expect.stringContaining('a CA in')]);
});

it('says how to issue from an intermediate CA whose root is missing', async () => {
  const { root, intermediate, key } = await authorities([serverAuth, clientAuth]);
  const directory = awkwardDirectory();
  const issueUnder = (chain: string) => {
    writeFileSync(`${directory}/ca.crt`, chain);
    writeFileSync(`${directory}/ca.key`, key);
    return new CertificateDirectory(directory).issueNode('n1', [], 30);
  };
  const middle = await intermediate(validForDays(400));
  await expect(issueUnder(middle)).rejects.toThrow('append the missing issuers');
  expect(await issueUnder(`${middle}\n${root.toString('pem')}`)).toHaveLength(2);
});
