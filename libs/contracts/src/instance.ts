import { MAX_LABEL_NAME_BYTES, MAX_LABEL_VALUE_BYTES, MAX_LABELS } from './limits.js';
import { checkObject, checkText } from './validation/field-checks.js';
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

const LABEL_NAME = /^[A-Za-z0-9][\w./-]*$/;

/** @throws InvalidRequest */
export function checkLabels(value: unknown, field: string): void {
  const labels = checkObject(value, field);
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
