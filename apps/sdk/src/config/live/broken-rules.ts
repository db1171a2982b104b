// Names the rule that a value breaks without using the validator's message, which can quote anything that the process knows.

/** The built-in rules of Zod, Valibot and ArkType that have a number, by `code` or `type`. */
const BOUNDS: Readonly<Record<string, string>> = {
  too_big: 'at most',
  too_small: 'at least',
  max_value: 'at most',
  min_value: 'at least',
  lt_value: 'less than',
  gt_value: 'greater than',
  max: 'at most',
  min: 'at least',
  max_length: 'of length at most',
  min_length: 'of length at least',
  maxLength: 'of length at most',
  minLength: 'of length at least',
  not_multiple_of: 'a multiple of',
  multiple_of: 'a multiple of',
};
const EXCLUSIVE: Readonly<Record<string, string>> = { 'at most': 'less than', 'at least': 'greater than' };
const TYPES = /^(string|number|int|integer|boolean|object|array|record|null|date)$/i;
const FORMATS = /^(email|url|uuid|regex|pattern|datetime|date|time|duration|ipv4|ipv6|hostname)$/;
const CHOICES = /^(invalid_value|invalid_enum_value|invalid_literal|invalid_union|picklist|enum|literal|union|unit)$/;
/** The default messages of class-validator that have a number, which its errors give nowhere else. */
const BOUND_MESSAGE =
  /must (not be (greater|less) than|be (shorter|longer) than or equal to|contain (at least|no more than)) -?[\d.]+( characters| elements)?$/;
const BOUND_CONSTRAINTS = ['max', 'min', 'maxLength', 'minLength', 'isLength', 'arrayMinSize', 'arrayMaxSize'];

export function ruleOfIssue(issue: object): string {
  const { code, type, origin, expected, format, validation, inclusive, ...fields } = Object(issue);
  const name = String(code ?? type);
  const bound = [fields.maximum, fields.minimum, fields.divisor, fields.requirement, fields.rule].find(Number.isFinite);
  const relation = Object.hasOwn(BOUNDS, name) ? BOUNDS[name] : undefined;
  if (relation !== undefined && bound !== undefined) {
    const isSize = code !== undefined && ['string', 'array'].includes(origin ?? type);
    return `must be ${isSize ? 'of length ' : ''}${inclusive === false ? (EXCLUSIVE[relation] ?? relation) : relation} ${bound}`;
  }
  const wanted = [expected, name].find((each) => typeof each === 'string' && TYPES.test(each));
  if (wanted !== undefined) return `must be of the type ${String(wanted).toLowerCase()}`;
  const form = [format, validation, name].find((each) => typeof each === 'string' && FORMATS.test(each));
  if (form !== undefined) return `must have the format ${String(form)}`;
  if (name === 'unrecognized_keys') return 'has an unknown key';
  return CHOICES.test(name) ? 'is not one of the allowed values' : 'fails a check';
}

/** @param constraint the name of a decorator's rule, which is part of the code */
export function ruleOfConstraint(constraint: string, message: string): string {
  const bound = BOUND_CONSTRAINTS.includes(constraint) ? BOUND_MESSAGE.exec(message)?.[0] : undefined;
  return bound ?? `fails the rule ${constraint}`;
}
