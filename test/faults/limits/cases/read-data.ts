import type { Caller } from '../caller.js';
import { times } from '../limit-case.js';
import { WireRefusal } from '../wire-client.js';

export const LONG_TTL_MS = 3_600_000;
export const leaseOf = (index: number): string => (index + 1).toString(16).padStart(16, '0');

/** `[[],[],…]`, the JSON that costs most for its size. */
export const denseJson = (byteCount: number): string =>
  `[${'[],'.repeat(Math.max(0, Math.floor(byteCount / 3) - 2))}[]]`;

export async function putDense(caller: Caller, keys: readonly string[], byteCount: number): Promise<number> {
  const wire = await caller.wire();
  let revision = 0;
  for (const key of keys) ({ revision } = await wire.ask({ op: 'put', key, value: Buffer.from(denseJson(byteCount)) }));
  return revision;
}

export const settingKeys = (count: number): string[] => times(count, (index) => `config/app/k${index}`);

/** A burst may be refused in part, as the limits on unread responses say. */
export async function served(responses: readonly Promise<unknown>[]): Promise<void> {
  const outcomes = await Promise.allSettled(responses);
  if (!outcomes.some(({ status }) => status === 'fulfilled')) await Promise.all(responses);
  for (const outcome of outcomes) {
    if (outcome.status === 'fulfilled') continue;
    const error: unknown = outcome.reason;
    if (!(error instanceof WireRefusal ? error.body.code : String(error)).includes('OVERLOADED')) throw error;
  }
}

/** Reads a response without parsing it, until `text` has come or to its end. */
export async function readUntil(response: Response | Promise<Response>, text?: string): Promise<void> {
  let tail = '';
  for await (const chunk of (await response).body ?? []) {
    if (text === undefined) continue;
    tail = tail.slice(-text.length) + Buffer.from(chunk).toString('latin1');
    if (tail.includes(text)) return;
  }
  if (text !== undefined) throw new Error(`the stream ended without ${text}: ${tail.slice(-300)}`);
}

export async function getEach(caller: Caller, paths: readonly string[]): Promise<void> {
  for (const path of paths) await readUntil(caller.open(`GET ${path}`));
}

export const routesOf = (paths: readonly string[]): string[] =>
  paths.map((path) => `GET ${path.replaceAll(/\{.*?\}/g, '{}').replace(/\?.*/, '')}`);
