// Readers get a field of an object and a key below that object alike, so a schema must hold for both forms.
import { isFolder, keysAbove } from '@latchkey/config/rules';
import { compileSchema, type SchemaProblem, type SchemaValidator } from './compile-schema.js';
import { objectStance } from './object-stance.js';
import type { WorkBudget } from './work-budget.js';

/** A setting's key, and the prefix of the schema. The key starts with the prefix, or is a folder above it. */
export type SettingPlace = { readonly key: string; readonly prefix: string };
export type SettingValidator = (value: unknown, budget: WorkBudget, place: SettingPlace) => SchemaProblem | null;

const pointerTo = (name: string): string => `/${name.replaceAll('~', '~0').replaceAll('/', '~1')}`;
const fieldsOf = (value: unknown): [string, unknown][] => (isFolder(value) ? Object.entries(value) : []);

/** @param validate the compiled `schema` */
export function settingValidator(schema: unknown, validate: SchemaValidator): SettingValidator {
  const describesObjects = objectStance(schema) !== 'silent';
  let validatePart: SchemaValidator | undefined;

  /** The key is also a field of each folder above it. Only a rule for that very field counts, because a folder need not be meant as an object. */
  const asField: SettingValidator = (value, budget, { key, prefix }) => {
    // An object with all that the schema requires is meant as one of its own, such as a flag that is named `state`.
    if (isFolder(value) && validate({}, budget) !== null) return null;
    for (const folder of keysAbove(key).filter((each) => each.startsWith(prefix))) {
      const names = key.slice(folder.length + 1).split('/');
      validatePart ??= compileSchema(schema, { isStored: true, isPartial: true });
      const object = names.reduceRight((inner, name) => ({ [name]: inner }), value);
      const problem = validatePart(object, budget);
      const pointer = names.map(pointerTo).join('');
      if (problem?.rule === 'budget') return problem;
      if (problem !== null && `${problem.path}/`.startsWith(`${pointer}/`))
        return { ...problem, path: problem.path.slice(pointer.length) };
    }
    return null;
  };

  const asKey: SettingValidator = (value, budget, place) =>
    validate(value, budget) ?? (describesObjects ? asField(value, budget, place) : null);

  /** Takes each field for a key. Under a schema of other values than objects, an object among them is a folder. */
  const byFields: SettingValidator = (object, budget, { key: folder, prefix }) => {
    for (const [name, value] of fieldsOf(object)) {
      const place = { key: `${folder}/${name}`, prefix };
      const isCovered = place.key.startsWith(prefix);
      if (!isCovered && !prefix.startsWith(`${place.key}/`)) continue;
      const isKeyFolder = !isCovered || (!describesObjects && fieldsOf(value).length > 0);
      const whole = isCovered ? asKey(value, budget, place) : null;
      // A rule such as `maxProperties` is meant for the object itself.
      const counts = !isKeyFolder || /propert|depend|budget/i.test(whole?.rule ?? '');
      const problem = counts ? whole : byFields(value, budget, place);
      if (problem !== null) return { ...problem, path: pointerTo(name) + problem.path };
    }
    return null;
  };

  return (value, budget, place) => (place.key.startsWith(place.prefix) ? asKey : byFields)(value, budget, place);
}
