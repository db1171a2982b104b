import { randomBytes } from 'node:crypto';

/** One line of a key file. The default id is random, so that keys of different clusters are not mistaken for each other. */
export const newEncryptionKey = (id: string = `key-${randomBytes(3).toString('hex')}`): string =>
  `${id}:${randomBytes(32).toString('base64')}`;
