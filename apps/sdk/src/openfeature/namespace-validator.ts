import { FLAG_FIELDS } from '@latchkey/config/rules';
import type { ConfigValidator } from '../config/live/validation.js';
import { isRecord } from './rule-problems.js';
import { validateFlag, type FlagDefinition } from './validate-flag.js';

/** Flags, by the key of their setting. */
export type Flags = Readonly<Record<string, FlagDefinition>>;

/** Turns the object that `live` makes of a namespace into flags. It has no side effects, because it also checks candidates. */
export const namespaceValidator: ConfigValidator<Flags> = {
  '~standard': {
    validate(namespace) {
      const settings = isRecord(namespace) ? [...settingsIn(namespace, '')] : [['', namespace] as const];
      const issues = settings.flatMap(([key, value]) =>
        validateFlag(value).map(({ path, message }) => ({ path: [key, ...path], message })),
      );
      // Each value has just passed `validateFlag`.
      return issues.length > 0 ? { issues } : { value: Object.fromEntries(settings) as Flags };
    },
  },
};

/** `live` nests keys at their slashes, and puts the setting `a/b` inside the value of `a`. This takes them apart again. */
function* settingsIn(folder: Readonly<Record<string, unknown>>, prefix: string): Generator<readonly [string, unknown]> {
  for (const [name, value] of Object.entries(folder)) {
    const key = prefix + name;
    if (!isRecord(value) || !holdsFlag(value)) yield [key, value];
    else if (!isFlag(value)) yield* settingsIn(value, `${key}/`);
    else {
      const members = Object.entries(value);
      const below = members.filter(([field, member]) => !FLAG_FIELDS.includes(field) && holdsFlag(member));
      yield [key, Object.fromEntries(members.filter((member) => !below.includes(member)))];
      yield* settingsIn(Object.fromEntries(below), `${key}/`);
    }
  }
}

/** Tells a flag from a folder, whose members are all objects. */
const isFlag = (value: Readonly<Record<string, unknown>>): boolean => typeof value['state'] === 'string';

function holdsFlag(value: unknown): boolean {
  return isRecord(value) && (isFlag(value) || Object.values(value).some(holdsFlag));
}
