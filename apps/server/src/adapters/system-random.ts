import { randomBytes, randomInt, randomUUID } from 'node:crypto';
import type { RandomSource } from '@latchkey/node-service';

export const SYSTEM_RANDOM: RandomSource = { integer: randomInt, bytes: randomBytes, uuid: randomUUID };
