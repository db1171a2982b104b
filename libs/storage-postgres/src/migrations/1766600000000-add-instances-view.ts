import type { MigrationInterface, QueryRunner } from 'typeorm';
import { toReader } from './1765400000000-create-views.js';

/** Only adds a view, so older releases still open the store. */
export class AddInstancesView1766600000000 implements MigrationInterface {
  readonly name = 'AddInstancesView1766600000000';

  async up(runner: QueryRunner): Promise<void> {
    for (const statement of [INSTANCE_FIELDS, INSTANCES]) await runner.query(statement);
    await runner.query(toReader(['GRANT SELECT ON latchkey.instances TO latchkey_reader']));
  }

  async down(runner: QueryRunner): Promise<void> {
    await runner.query('DROP VIEW latchkey.instances');
    await runner.query('DROP FUNCTION latchkey.instance_fields');
  }
}

/**
 * The fields of a row in section 19 (libs/state-machine/src/instances/instance.ts). Each begins with a varint, which is
 * the length of a text except in the third (pid) and the fifth (number of labels).
 */
const INSTANCE_FIELDS = `
  CREATE FUNCTION latchkey.instance_fields(bytes bytea) RETURNS text[] LANGUAGE plpgsql IMMUTABLE STRICT AS $$
  DECLARE
    fields text[] := '{}'; place integer := 0; number bigint; bits integer;
  BEGIN
    WHILE place < octet_length(bytes) LOOP
      number := 0; bits := 0;
      LOOP
        number := number + ((get_byte(bytes, place) & 127)::bigint << bits);
        place := place + 1; bits := bits + 7;
        EXIT WHEN get_byte(bytes, place - 1) < 128;
      END LOOP;
      IF cardinality(fields) IN (2, 4) THEN
        fields := fields || number::text;
      ELSE
        fields := fields || latchkey.text_of(substring(bytes FROM place + 1 FOR number::integer));
        place := place + number;
      END IF;
    END LOOP;
    RETURN fields;
  END $$`;

const INSTANCES = String.raw`
  CREATE VIEW latchkey.instances AS
  SELECT encode(substring(r.key FROM 2), 'hex') AS lease, f[1] AS name, f[2] AS host, f[3]::bigint AS pid, f[4] AS version,
         jsonb_object(f[6:]) AS labels,
         NOT EXISTS (SELECT FROM latchkey.state_row l
                     WHERE l.generation = r.generation AND l.key = '\x02'::bytea || substring(r.key FROM 2)) AS ended
  FROM latchkey.state_row r, latchkey.instance_fields(r.value) AS f
  WHERE r.generation = (SELECT generation FROM latchkey.checkpoint) AND r.key >= '\x13' AND r.key < '\x14'`;
