import {
  MAX_CLIENT_NAME_CHARACTERS,
  MAX_HOST_BYTES,
  MAX_LABEL_NAME_BYTES,
  MAX_LABEL_VALUE_BYTES,
  MAX_LABELS,
  MAX_VERSION_BYTES,
} from './limits.js';
import { checkCount, checkNoOthers, checkObject, checkText } from './validation/field-checks.js';
import { refuse } from './validation/invalid-request.js';

export type Labels = Readonly<Record<string, string>>;

/** The process behind a session, as its client describes it. None of this is verified. */
export type InstanceInfo = {
  readonly name: string;
  readonly host: string;
  readonly pid: number;
  /** Of the SDK. */
  readonly version: string;
  readonly labels: Labels;
};

/** The label that an instance has while its main thread is blocked. Its value is the time since when, in ISO 8601. */
export const STALLED_LABEL = 'latchkey/stalled-since';

const LABEL_NAME = /^[A-Za-z0-9][\w./-]*$/;

const INSTANCE_FIELDS = new Set(['name', 'host', 'pid', 'version', 'labels']);

/** @throws InvalidRequest */
export function checkInstance(value: unknown, field: string): void {
  const instance = checkObject(value, field);
  checkNoOthers(instance, INSTANCE_FIELDS, `${field}.`);
  const { name, host, pid, version, labels } = instance;
  if (typeof name !== 'string' || name === '' || name.length > MAX_CLIENT_NAME_CHARACTERS)
    refuse(`${field}.name`, `must be text of 1 to ${MAX_CLIENT_NAME_CHARACTERS} characters`);
  checkText(name, `${field}.name`, Number.POSITIVE_INFINITY);
  checkText(host, `${field}.host`, MAX_HOST_BYTES);
  checkCount(pid, `${field}.pid`);
  checkText(version, `${field}.version`, MAX_VERSION_BYTES);
  checkLabels(labels, `${field}.labels`);
}

/** @throws InvalidRequest */
export function checkLabels(value: unknown, field: string): void {
  const labels = checkObject(value, field);
  // The entries of a Map would be dropped without a word.
  if (Symbol.iterator in labels) refuse(field, 'must be a plain object');
  const names = Object.keys(labels);
  if (names.length > MAX_LABELS) refuse(field, `must not have more than ${MAX_LABELS} labels`);
  for (const name of names) {
    if (name.length > MAX_LABEL_NAME_BYTES || !LABEL_NAME.test(name))
      refuse(
        field,
        `a label's name must start with a letter or digit, and have at most ${MAX_LABEL_NAME_BYTES} letters, digits and characters of "._/-"`,
      );
    checkText(labels[name], `${field}.${name}`, MAX_LABEL_VALUE_BYTES);
  }
}
