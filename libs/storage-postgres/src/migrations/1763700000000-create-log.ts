import type { MigrationInterface, QueryRunner } from 'typeorm';

/**
 * Creates the store and log tables. The schema already exists, because it holds the migrations table. All migrations
 * use literal names and numbers, so that changing a constant cannot change what they do.
 */
export class CreateLog1763700000000 implements MigrationInterface {
  readonly name = 'CreateLog1763700000000';

  async up(runner: QueryRunner): Promise<void> {
    await runner.query(`
      CREATE TABLE latchkey.store (
        id smallint PRIMARY KEY CHECK (id = 1),
        store_id uuid NOT NULL,
        cluster_id text NOT NULL,
        node_id text NOT NULL,
        format integer NOT NULL,
        epoch bigint NOT NULL,
        owner uuid,
        current_term bigint NOT NULL,
        voted_for text,
        last_index bigint NOT NULL,
        last_checksum bigint NOT NULL,
        state_checksum bigint NOT NULL
      )`);
    // Batches that fit into a heap page stay inline, and larger ones are TOASTed uncompressed. Compression would cost
    // more than the rest of the write (docs/internals/decisions/0005-log-rows.md).
    await runner.query(`
      CREATE TABLE latchkey.log_batch (
        first_index bigint PRIMARY KEY,
        last_index bigint NOT NULL,
        first_term bigint NOT NULL,
        last_term bigint NOT NULL,
        previous_checksum bigint NOT NULL,
        checksum bigint NOT NULL,
        bytes bytea NOT NULL,
        CHECK (last_index >= first_index)
      ) WITH (toast_tuple_target = 8160)`);
    await runner.query(`ALTER TABLE latchkey.log_batch ALTER COLUMN bytes SET STORAGE EXTERNAL`);
  }

  async down(runner: QueryRunner): Promise<void> {
    await runner.query(`DROP TABLE latchkey.log_batch`);
    await runner.query(`DROP TABLE latchkey.store`);
  }
}
