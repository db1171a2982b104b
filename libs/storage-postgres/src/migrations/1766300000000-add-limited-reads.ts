import type { MigrationInterface, QueryRunner } from 'typeorm';

/** Only raises the store format, because the log may now hold entries of behaviour 2. */
export class AddLimitedReads1766300000000 implements MigrationInterface {
  readonly name = 'AddLimitedReads1766300000000';

  async up(runner: QueryRunner): Promise<void> {
    // An older release would treat such entries as malformed, and so lose acknowledged writes.
    await runner.query(`UPDATE latchkey.store SET format = 9`);
  }

  async down(runner: QueryRunner): Promise<void> {
    await runner.query(`UPDATE latchkey.store SET format = 8`);
  }
}
