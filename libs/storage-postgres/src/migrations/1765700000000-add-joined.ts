import type { MigrationInterface, QueryRunner } from 'typeorm';

/** Adds `identity.joined_index`: the log up to this index predates the node's joining. */
export class AddJoined1765700000000 implements MigrationInterface {
  readonly name = 'AddJoined1765700000000';

  async up(runner: QueryRunner): Promise<void> {
    await runner.query(`ALTER TABLE latchkey.identity ADD COLUMN joined_index bigint NOT NULL DEFAULT 0`);
    // An older release would treat a membership from before the node joined as current.
    await runner.query(`UPDATE latchkey.store SET format = 6`);
  }

  /** The checksum is not recomputed, so an older release sees a store with a joined index as corrupt. */
  async down(runner: QueryRunner): Promise<void> {
    await runner.query(`UPDATE latchkey.store SET format = 5`);
    await runner.query(`ALTER TABLE latchkey.identity DROP COLUMN joined_index`);
  }
}
