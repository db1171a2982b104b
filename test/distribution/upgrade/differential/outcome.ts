// What a call gave and left, as plain data that is the same in every run of one build.
import { evaluate, isRecord, type Call } from './call.js';
import type { Scope } from './scope.js';

export type Setting = { readonly value: unknown; readonly secret: boolean; readonly revision: number };
/** By `namespace/key`, with secrets revealed. */
export type Settings = Readonly<Record<string, Setting>>;
export type Outcome = { readonly result?: unknown; readonly error?: unknown; readonly settings: Settings };

/** Times and ids. Only their types are compared. */
const VOLATILE_FIELD = /(AtMs|[sS]inceMs|^nowMs|^lease|^leaseId|^id|^rolloutId)$/;
const VOLATILE_TEXT: readonly (readonly [RegExp, string])[] = [
  [/run\d{6}-/g, ''],
  [/\d{4}-\d\d-\d\dT[\d:.]+Z/g, '<time>'],
  [/lease [\da-f]{16}/g, 'lease <id>'],
  [/latchkey:secret:\S+/g, '<ciphertext>'],
];

export async function outcomeOf(scope: Scope, call: Call): Promise<Outcome> {
  const given = await evaluate(scope, call)
    .then(withRolloutEnded)
    .then(
      (result) => ({ result: plain(result) }),
      (error: unknown) => {
        // A mistake in the generator would fail alike on both sides, and so pass.
        if (!(error instanceof Error && 'retry' in error)) throw error;
        return { error: plain(error) };
      },
    );
  const lists = (['app', 'base'] as const).map(async (namespace) =>
    (await scope[namespace].getAll('', { reveal: true })).map(
      ({ key, value, secret = false, revision }) => [`${namespace}/${key}`, { value, secret, revision }] as const,
    ),
  );
  return { ...given, settings: Object.fromEntries((await Promise.all(lists)).flat()) };
}

async function withRolloutEnded(result: unknown): Promise<unknown> {
  if (!isRecord(result)) return result;
  if ('rollout' in result) return { ...result, rollout: await withRolloutEnded(result['rollout']) };
  if (typeof result['done'] !== 'function') return result;
  return { done: await result['done'](), warnings: result['warnings'], notes: result['notes'] };
}

function plain(value: unknown, name = ''): unknown {
  if (value === null || value === undefined) return value;
  if (VOLATILE_FIELD.test(name)) return `<${typeof value}>`;
  if (value instanceof Date) return '<time>';
  if (value instanceof Uint8Array) return plain(Buffer.from(value).toString());
  if (typeof value === 'string') return VOLATILE_TEXT.reduce((text, [from, to]) => text.replaceAll(from, to), value);
  if (typeof value !== 'object') return value;
  if (Array.isArray(value)) return value.map((item) => plain(item));
  const fields = Object.entries(value).filter(([, field]) => field !== undefined && typeof field !== 'function');
  // The version of the SDK.
  if (name === 'instance' && 'version' in value) fields.push(['version', '<version>']);
  if (value instanceof Error) fields.push(['name', value.name], ['message', value.message]);
  return Object.fromEntries(fields.map(([key, field]) => [key, plain(field, key)]));
}
