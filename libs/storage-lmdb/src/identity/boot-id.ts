import { existsSync, readFileSync } from 'node:fs';

const PATH = '/proc/sys/kernel/random/boot_id';

/** Names this run of the machine. Its containers share it. Only Linux has one. */
export const bootId = (): string | null => (existsSync(PATH) ? readFileSync(PATH, 'ascii').trim() : null);
