import { shellWord } from '../output/shell-word.js';
import { dataDirectory } from '../supervisor/data-directory.js';
import { encryptionKeyFile } from '../supervisor/default-encryption-key.js';
import type { RestoredNode } from './restore-process.js';

/** What the new cluster needs that a backup does not hold. @param dataDir null unless it was made for `latchkey up` */
export function restoreNotes({ hasAuthentication, encryptionKeyIds }: RestoredNode, dataDir: string | null): string[] {
  const keyFile = dataDir === null ? 'the key file of every node' : encryptionKeyFile(dataDirectory(dataDir));
  const keys = encryptionKeyIds.map((id) => `"${id}"`).join(', ');
  return [
    ...(hasAuthentication
      ? ['authentication is on: the tokens of the original cluster work, and a new admin token does not']
      : []),
    ...(keys === '' ? [] : [`its secret settings need the original encryption keys (${keys}) in ${keyFile}`]),
  ];
}

export function nextStep(dataDir: string | null, memberCount: number): string {
  if (dataDir !== null) return `start it: latchkey up --data-dir ${shellWord(dataDir)} --nodes ${memberCount}`;
  return memberCount === 1 ? 'start the node' : 'restore the other nodes from the same file, then start them all';
}
