import { Client } from 'pg';

const VIEWS = [
  'keys',
  'key_history',
  'config',
  'locks',
  'lock_history',
  'lock_requests',
  'lock_holds',
  'elections',
  'election_history',
  'leases',
  'instances',
  'status',
];

/** `columns` maps each column name to the OID of its type. */
export type ViewContents = Record<
  string,
  { readonly columns: Record<string, number>; readonly rows: Record<string, unknown>[] }
>;

/** Reads every documented SQL view, as JSON. */
export async function readViews(databaseUrl: string): Promise<ViewContents> {
  const client = new Client({ connectionString: databaseUrl, options: '-c TimeZone=UTC' });
  await client.connect();
  try {
    const contents: ViewContents = {};
    for (const view of VIEWS) {
      const { fields } = await client.query(`SELECT * FROM latchkey.${view} LIMIT 0`);
      const { rows } = await client.query<{ row: Record<string, unknown> }>(
        `SELECT to_json(v) AS row FROM latchkey.${view} v ORDER BY v::text COLLATE "C"`,
      );
      contents[view] = {
        columns: Object.fromEntries(fields.map(({ name, dataTypeID }) => [name, dataTypeID])),
        rows: rows.map(({ row }) => row),
      };
    }
    return contents;
  } finally {
    await client.end();
  }
}
