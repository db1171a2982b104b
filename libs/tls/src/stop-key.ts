import { createHmac } from 'node:crypto';

export const STOP_KEY_HEADER = 'latchkey-stop-key';

/**
 * Lets a process that has a node's own settings ask whether the node may stop. A token would not do: it can be revoked, and a
 * node that has not caught up cannot check it. The key permits nothing else, and does not reveal the secret.
 */
export const stopKeyOf = (peerSecret: string): string =>
  createHmac('sha256', peerSecret).update('latchkey safe-to-stop').digest('hex');
