import type { ClientBase } from 'pg';
import { PAGE_TABLE, ROW_TABLE } from '../schema-names.js';

const SLICE_ROWS = 2_000;
const SLICE_PAGES = 200;

/**
 * Finds the first generation between $1 and $2. The bounds skip the kept generations, which may have a hundred thousand
 * dead index entries since the last vacuum. The statements in this file are not prepared, so that a plan for small
 * tables is not reused after they have grown.
 */
const NEXT_GENERATION = `
    SELECT min(generation) AS generation
    FROM ((SELECT generation FROM ${ROW_TABLE} WHERE generation > $1 AND generation < $2 ORDER BY generation LIMIT 1)
          UNION ALL
          (SELECT generation FROM ${PAGE_TABLE} WHERE generation > $1 AND generation < $2 ORDER BY generation LIMIT 1)) AS g`;

const NO_GENERATION = -1;
/** The maximum value of the generation sequence. */
const LAST_GENERATION = 2 ** 31 - 1;

/**
 * Deletes by `ctid`. With a join, a planner that underestimates the table could compare every row with the whole slice.
 */
const dropSliceOf = (table: string, key: string, limit: number): string => `
    WITH dropped AS (
      DELETE FROM ${table}
      WHERE ctid = ANY (ARRAY(
        SELECT ctid FROM ${table} WHERE generation = $1 AND ${key} >= $2 ORDER BY ${key} LIMIT ${limit}))
      RETURNING ${key} AS key)
    SELECT key FROM dropped ORDER BY key DESC LIMIT 1`;
const DROP_SLICES = [dropSliceOf(ROW_TABLE, 'key', SLICE_ROWS), dropSliceOf(PAGE_TABLE, 'last_key', SLICE_PAGES)];

/**
 * Deletes all generations except `kept`: replaced states and abandoned stagings.
 * @param signal aborting it leaves the rest to the next call
 */
export async function dropOtherGenerations(
  client: ClientBase,
  kept: readonly number[],
  signal?: AbortSignal,
): Promise<void> {
  const ends = [NO_GENERATION, ...kept.toSorted((one, other) => one - other), LAST_GENERATION];
  for (const [at, before] of ends.slice(1).entries()) {
    for (let after = ends[at] ?? NO_GENERATION; after < before;) {
      const generation = await generationBetween(client, after, before);
      if (generation === null) break;
      const sweep = new GenerationSweep(generation);
      while (!sweep.isDone) {
        if (signal?.aborted === true) return;
        await sweep.dropSlice(client);
      }
      after = generation;
    }
  }
}

/** Drops the rows of one generation in slices, so that no statement is long. Views that are open go on seeing them. */
export class GenerationSweep {
  private readonly statements = DROP_SLICES.values();
  private statement = this.statements.next().value;
  private lastKey: Buffer = Buffer.alloc(0);

  constructor(private readonly generation: number) {}

  get isDone(): boolean {
    return this.statement === undefined;
  }

  async dropSlice(client: ClientBase): Promise<void> {
    if (this.statement === undefined) return;
    const { rows } = await client.query<{ readonly key: Buffer }>(this.statement, [this.generation, this.lastKey]);
    const [last] = rows;
    if (last === undefined) this.statement = this.statements.next().value;
    this.lastKey = last?.key ?? Buffer.alloc(0);
  }
}

async function generationBetween(client: ClientBase, after: number, before: number): Promise<number | null> {
  const { rows } = await client.query<{ readonly generation: number | null }>(NEXT_GENERATION, [after, before]);
  return rows[0]?.generation ?? null;
}
