import type { MigrationInterface, QueryRunner } from 'typeorm';

/** The primary key's columns keep their statistics: they are short, and help ad hoc queries. */
const COLUMNS = ['row_keys', 'row_values', 'row_checksums'];

/**
 * Turns off statistics for the arrays of `state_page`. No statement depends on them, and sampling an array of values
 * costs more than all the other columns (docs/internals/decisions/0016-version-pages.md).
 */
export class DropPageStatistics1766100000000 implements MigrationInterface {
  readonly name = 'DropPageStatistics1766100000000';

  async up(runner: QueryRunner): Promise<void> {
    await runner.query(`ALTER TABLE latchkey.state_page ${each('SET STATISTICS 0')}`);
  }

  async down(runner: QueryRunner): Promise<void> {
    await runner.query(`ALTER TABLE latchkey.state_page ${each('SET STATISTICS -1')}`);
  }
}

const each = (change: string): string => COLUMNS.map((column) => `ALTER COLUMN ${column} ${change}`).join(', ');
