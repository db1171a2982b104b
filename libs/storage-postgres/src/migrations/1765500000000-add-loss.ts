import type { MigrationInterface, QueryRunner } from 'typeorm';

/** Adds `identity.lost`, which marks the store's data as unusable. */
export class AddLoss1765500000000 implements MigrationInterface {
  readonly name = 'AddLoss1765500000000';

  async up(runner: QueryRunner): Promise<void> {
    await runner.query(`ALTER TABLE latchkey.identity ADD COLUMN lost text`);
    // An older release would ignore the mark, and participate with data that is known to be wrong.
    await runner.query(`UPDATE latchkey.store SET format = 4`);
  }

  /** The checksum is not recomputed, so an older release sees a store that was marked as lost as corrupt. */
  async down(runner: QueryRunner): Promise<void> {
    await runner.query(`UPDATE latchkey.store SET format = 3`);
    await runner.query(`ALTER TABLE latchkey.identity DROP COLUMN lost`);
  }
}
