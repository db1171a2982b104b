import { shellWord, type InstanceInfo, type Problem } from '@latchkey/contracts';
import type { Need } from '@latchkey/state-machine';
import { instanceText } from '@latchkey/text';
import type { Guard } from '../../auth/principal.js';

/** A problem, before it is known who asks. Only a caller that meets `needs` gets its name or its description. */
export type Finding = Pick<Problem, 'kind' | 'name'> & {
  readonly needs: readonly Need[];
  readonly describe: (may: Guard['may']) => Omit<Problem, 'kind' | 'name'>;
};

/** How long a failure counts if nothing shows that it is over. Twice the longest pause of a crash loop in Kubernetes. */
export const REMEMBERED_MS = 600_000;
/** Fewer holds or terms that fail in a row may be a passing fault. */
export const FAILURES_IN_A_ROW = 3;
/** A term or a process that lasts longer has done its work, however it ends. */
export const SHORT_LIFE_MS = 120_000;
/** When a successor has outlived those that failed after `tookMs`. The margin covers a campaign or a start. */
export const hasWorkedAfterMs = (tookMs: number): number => 2 * tookMs + 15_000;
const MAX_PROBLEM_DETAILS = 10;
const MAX_REMEMBERED = 10_000;
/** What a terminal, a page or a shell would change. The shells have no escape for it in common. */
const UNPASTABLE = /[\p{C}\ufffd]|[^\S ]| {2}/u;

/** The first items, and a last one that counts the others. */
export function firstOf<Item>(items: readonly Item[], text: (item: Item) => string): string[] {
  const more = items.length - MAX_PROBLEM_DETAILS;
  return [...items.slice(0, MAX_PROBLEM_DETAILS).map(text), ...(more > 0 ? [`and ${more} more`] : [])];
}

/** Sets an entry, and drops the oldest one beyond a limit. */
export function remember<Value>(map: Map<string, Value>, key: string, value: Value, limit = MAX_REMEMBERED): void {
  map.delete(key);
  map.set(key, value);
  if (map.size > limit) map.delete(map.keys().next().value ?? '');
}

/** A command line for bash, zsh and fish. A name that looks like a flag comes after `--`. */
export function commandLine(command: string, name: string, ...flags: readonly string[]): string {
  const isEncoded = UNPASTABLE.test(name);
  const word = shellWord(isEncoded ? encodeURIComponent(name) : name);
  const words = name.startsWith('-') ? [...flags, '--', word] : [word, ...flags];
  return [isEncoded ? 'latchkey --encoded' : 'latchkey', command, ...words].join(' ');
}

export const instanceOrLease = (instance: InstanceInfo | null, lease: string): string =>
  instance === null ? `lease ${lease}` : instanceText(instance);
