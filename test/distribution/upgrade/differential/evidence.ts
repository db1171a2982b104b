// What the reasons ask about a finding.
import { isDeepStrictEqual } from 'node:util';
import { SECRET_MASK } from '@latchkey/contracts';
import { isRecord, sourceOf } from './call.js';
import type { Finding } from './comparison.js';

type Build = 'older' | 'newer';

export const calls = ({ call }: Finding, pattern: RegExp): boolean => pattern.test(sourceOf(call));

/** Whether a build's result or error has this text. */
export const says = ({ outcomes }: Finding, build: Build, pattern: RegExp): boolean =>
  pattern.test(JSON.stringify([outcomes[build].result, outcomes[build].error]));

export const wroteNothing = ({ outcomes, stored }: Finding, build: Build): boolean =>
  isDeepStrictEqual(outcomes[build].settings, stored);

/** The stored secrets that the older build kept, and to which the newer one gave another value or none. */
export const lostSecrets = ({ stored, outcomes: { older, newer } }: Finding): readonly string[] =>
  Object.entries(stored).flatMap(([key, { secret, value }]) => {
    const [isKept, staysKept] = [older, newer].map(({ settings }) => isDeepStrictEqual(settings[key]?.value, value));
    return secret && isKept && !staysKept ? key : [];
  });

/** Whether the call writes a key only if it does not exist. */
export const onlyCreates = (finding: Finding): boolean =>
  calls(finding, /ifRevision: 0|--if-revision=0|if-none-match|'(equals|greaterThan)', 0|'lessThan', 1/) ||
  [...sourceOf(finding.call).matchAll(/revisionOf\('config\/(.+?)'/g)].some(([, key = '']) => !(key in finding.stored));

export const importsPlaceholder = (finding: Finding): boolean =>
  calls(finding, /import.*(<latchkey:secret>|export\((?![^)]*reveal))/);

/** The entry of a diff in which the finding lies. */
export function changeOf({ path, outcomes }: Finding, build: Build): Record<string, unknown> | undefined {
  if (path.at(-3) !== 'changes') return undefined;
  const changes = path.slice(0, -2).reduce((each: unknown, name) => Object(each)[name], outcomes[build]);
  return Array.isArray(changes) ? changes.find(({ key }) => key === path.at(-2)) : undefined;
}

export const hasMask = (value: unknown): boolean => sourceOf(value).includes(SECRET_MASK);

/** The paths at which `masked` has a mask and `shown` does not. Null stands for any other difference. */
export function maskedPaths(path: string, masked: unknown, shown: unknown): readonly (string | null)[] {
  if (isDeepStrictEqual(masked, shown)) return [];
  if (masked === SECRET_MASK && shown !== undefined) return [path];
  if (Array.isArray(masked) && Array.isArray(shown) && masked.length === shown.length)
    return masked.flatMap((item, index) => maskedPaths(`${path}[${index}]`, item, shown[index]));
  if (!isRecord(masked) || !isRecord(shown)) return [null];
  return Object.keys({ ...masked, ...shown }).flatMap((name) =>
    maskedPaths(`${path}/${name}`, masked[name], shown[name]),
  );
}

/** As `maskedPaths`, for the lines of a command's output. */
export function maskedLines(masked: unknown, shown: unknown): readonly (string | null)[] {
  if (typeof masked !== 'string' || typeof shown !== 'string') return [null];
  const [lines, others] = [masked.split('\n'), shown.split('\n')];
  if (lines.length !== others.length) return [null];
  return lines.flatMap((line, index) => {
    const parts = line.split(/"?\*{8}"?/).map((part) => part.replaceAll(/\W/g, '\\$&'));
    if (line === others[index]) return [];
    return new RegExp(`^${parts.join('.*')}$`).test(others[index] ?? '') ? line : null;
  });
}

/** Whether this path is a secret, before or after the call, in the namespace that the call names first. */
export function isSecret({ call, stored, outcomes }: Finding, path: string): boolean {
  const key = `${/app|base/.exec(sourceOf(call))?.[0]}/${path}`;
  return [stored, outcomes.newer.settings].some((settings) => settings[key]?.secret);
}
