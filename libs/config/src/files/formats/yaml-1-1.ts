// A document that declares YAML 1.1 is read as 1.2, which is right unless one of its values has another meaning there.
import { Schema, type Scalar } from 'yaml';
import type { SourceFile } from '../source-file.js';

/** Dates are left out: they become text in every format. */
const TAGS = new Schema({ schema: 'yaml-1.1' }).tags.filter(({ tag }) => /:(null|bool|int|float)$/.test(tag));

function valueInYaml11(source: string): unknown {
  for (const tag of TAGS) {
    if (tag.collection !== undefined || tag.test?.test(source) !== true) continue;
    const resolved = tag.resolve(source, () => undefined, {});
    const value: unknown = typeof resolved === 'object' ? Reflect.get(Object(resolved), 'value') : resolved;
    // The library's patterns for numbers also match "." and "e3".
    return Number.isNaN(value) ? source : value;
  }
  return source;
}

export const differsInYaml11 = ({ type, tag, source = '', value }: Scalar): boolean =>
  type === 'PLAIN' && (tag === undefined || typeof value === 'number') && valueInYaml11(source) !== value;

/** @throws ConfigFileError */
export function checkYaml11Value(file: SourceFile, scalar: Scalar): void {
  if (!differsInYaml11(scalar)) return;
  const { source = '', value, range } = scalar;
  // The specification makes booleans of these, but PyYAML and SnakeYAML do not.
  if (/^[yn]$/i.test(source))
    return file.warn(`${file.quote(source)} is read as text; write true or false for a boolean`, range?.[0]);
  const meanings = `${source} is ${JSON.stringify(valueInYaml11(source))} in YAML 1.1 and ${JSON.stringify(value)} in 1.2`;
  throw file.error(
    `${file.quote(meanings, 'the value differs between YAML 1.1 and 1.2')}; write the value that you mean, or remove the %YAML line to read the file as 1.2`,
    range?.[0],
  );
}
