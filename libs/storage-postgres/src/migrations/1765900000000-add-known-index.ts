import type { MigrationInterface, QueryRunner } from 'typeorm';

/** Adds `peer.known_index`: the index of the latest membership for which a peer record is known to be valid. */
export class AddKnownIndex1765900000000 implements MigrationInterface {
  readonly name = 'AddKnownIndex1765900000000';

  async up(runner: QueryRunner): Promise<void> {
    await runner.query(`ALTER TABLE latchkey.peer ADD COLUMN known_index bigint NOT NULL DEFAULT 0`);
    // An older release would report the new checksums as corruption.
    await runner.query(`UPDATE latchkey.store SET format = 8`);
  }

  /** Checksums are not recomputed, so an older release sees peer records that had a known index as corrupt. */
  async down(runner: QueryRunner): Promise<void> {
    await runner.query(`UPDATE latchkey.store SET format = 7`);
    await runner.query(`ALTER TABLE latchkey.peer DROP COLUMN known_index`);
  }
}
