import { shellWord } from './shell-word.js';

/** Names a source of synced settings in a message. */
export const sourceText = (source: string): string => (source === '' ? 'the unnamed source' : `the source ${source}`);

export const takeOverFlag = (source: string): string =>
  source === '' ? '--take-over' : `--take-over ${shellWord(source)}`;
