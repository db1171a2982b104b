import type { MigrationInterface, QueryRunner } from 'typeorm';

/**
 * Only raises the store format: the log may now hold entries of behaviours 3 and 4, and the state may mark the outcome
 * of a request as forgotten.
 */
export class AddLimitedAnswers1766400000000 implements MigrationInterface {
  readonly name = 'AddLimitedAnswers1766400000000';

  async up(runner: QueryRunner): Promise<void> {
    // An older release would treat such entries as malformed, and so lose acknowledged writes.
    await runner.query(`UPDATE latchkey.store SET format = 10`);
  }

  async down(runner: QueryRunner): Promise<void> {
    await runner.query(`UPDATE latchkey.store SET format = 9`);
  }
}
