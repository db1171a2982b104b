import { hostname } from 'node:os';
import {
  checkLabels,
  InvalidRequest,
  MAX_CLIENT_NAME_CHARACTERS,
  type InstanceInfo,
  type Labels,
} from '@latchkey/contracts';
import { errorFromBody } from '../errors/latchkey-error.js';
import { VERSION } from '../version.js';
import { applicationName } from './application-name.js';

let defaultName: string | undefined;

/** Describes this process. @throws InvalidArgumentError for wrong labels */
export function readInstance(clientName: string | null, labels: Labels = {}): InstanceInfo {
  try {
    checkLabels(labels, 'labels');
  } catch (error) {
    throw error instanceof InvalidRequest ? errorFromBody(error.body) : error;
  }
  const name = clientName || (defaultName ??= applicationName(process.argv[1]).slice(0, MAX_CLIENT_NAME_CHARACTERS));
  return Object.freeze({
    // Half a surrogate pair has always been accepted in `clientName`, but has no UTF-8 form.
    name: Buffer.from(name).toString(),
    host: hostname(),
    pid: process.pid,
    version: VERSION,
    labels: Object.freeze({ ...labels }),
  });
}
