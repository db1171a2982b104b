import type { MigrationInterface, QueryRunner } from 'typeorm';

/** Creates the tables for the store's identity and its records of peers. */
export class CreateIdentity1765300000000 implements MigrationInterface {
  readonly name = 'CreateIdentity1765300000000';

  async up(runner: QueryRunner): Promise<void> {
    // The caller that resets a store chooses its new id, which need not be a UUID.
    await runner.query(`ALTER TABLE latchkey.store ALTER COLUMN store_id TYPE text`);
    await runner.query(`
      CREATE TABLE latchkey.identity (
        id smallint PRIMARY KEY CHECK (id = 1),
        owner uuid,
        wants_vote_back boolean NOT NULL,
        founders text[],
        checksum bigint NOT NULL
      )`);
    // The checksum is the CRC-32 of "[false,null]".
    await runner.query(`INSERT INTO latchkey.identity VALUES (1, NULL, false, NULL, 1722608560)`);
    await runner.query(`
      CREATE TABLE latchkey.peer (
        node text PRIMARY KEY,
        store_id text NOT NULL,
        epoch bigint NOT NULL,
        term bigint NOT NULL,
        last_index bigint NOT NULL,
        checksum bigint NOT NULL
      )`);
    // An older release would mistake a reset store for that of a new initial member, and could vote twice.
    await runner.query(`UPDATE latchkey.store SET format = 3`);
  }

  async down(runner: QueryRunner): Promise<void> {
    await runner.query(`UPDATE latchkey.store SET format = 2`);
    await runner.query(`DROP TABLE latchkey.peer`);
    await runner.query(`DROP TABLE latchkey.identity`);
    await runner.query(`ALTER TABLE latchkey.store ALTER COLUMN store_id TYPE uuid USING store_id::uuid`);
  }
}
