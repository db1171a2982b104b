import type { ProblemList } from '@latchkey/contracts';

const drop = (): void => undefined;
export const SILENT = { log: drop, warn: drop, error: drop };

/** Its message quotes the value, as many do. */
export function apply(settings: unknown): void {
  const { limit } = settings as { limit: number };
  if (!(limit >= 0)) throw new Error(`limit must not be negative, but is ${limit}`);
}

export const listOf = async (url: string): Promise<ProblemList> =>
  (await (await fetch(`${url}/v1/problems`)).json()) as ProblemList;

export async function countsOf(url: string): Promise<Record<string, number>> {
  const text = await (await fetch(`${url}/metrics`)).text();
  const series = [...text.matchAll(/^latchkey_problems\{kind="(\w+)"\} (\d+)$/gm)];
  return Object.fromEntries(series.map(([, kind, count]) => [kind, Number(count)]));
}
