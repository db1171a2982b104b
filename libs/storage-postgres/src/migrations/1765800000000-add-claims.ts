import type { MigrationInterface, QueryRunner } from 'typeorm';

/** Adds the table of the store's claims, and `peer.mark`, which identifies the recorded claim of a peer's store. */
export class AddClaims1765800000000 implements MigrationInterface {
  readonly name = 'AddClaims1765800000000';

  async up(runner: QueryRunner): Promise<void> {
    // The claim that comes after this writes the first row.
    await runner.query(`
      CREATE TABLE latchkey.claim (
        epoch bigint PRIMARY KEY,
        mark bigint NOT NULL,
        kept boolean NOT NULL,
        checksum bigint NOT NULL
      )`);
    await runner.query(`ALTER TABLE latchkey.peer ADD COLUMN mark bigint`);
    // An older Latchkey would claim the store and leave no mark.
    await runner.query(`UPDATE latchkey.store SET format = 7`);
  }

  /** Checksums are not recomputed, so an older release sees peer records that had a mark as corrupt. */
  async down(runner: QueryRunner): Promise<void> {
    await runner.query(`UPDATE latchkey.store SET format = 6`);
    await runner.query(`ALTER TABLE latchkey.peer DROP COLUMN mark`);
    await runner.query(`DROP TABLE latchkey.claim`);
  }
}
