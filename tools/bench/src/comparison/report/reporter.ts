import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SystemName } from '../../peers/system.js';
import { ComparisonResults } from '../comparison-results.js';
import { QUANTITIES, formatValue, type Sample } from '../quantity.js';
import type { ComparisonListener, Failure, WarmUpRecord } from '../run-comparison.js';
import { resultJson, type ComparisonReport } from './result-json.js';
import { resultMarkdown } from './result-markdown.js';
import { resultTable } from './result-table.js';

type RunDescription = Omit<ComparisonReport, 'rows' | 'failures' | 'warmUps'>;

/** Prints progress, and rewrites the result files after every turn so that an interrupted run loses nothing. */
export class Reporter implements ComparisonListener {
  readonly #results = new ComparisonResults();
  readonly #failures: Failure[] = [];
  readonly #warmUps: WarmUpRecord[] = [];

  constructor(
    private readonly folder: string,
    private readonly run: RunDescription,
  ) {
    mkdirSync(folder, { recursive: true });
  }

  get hasFailures(): boolean {
    return this.#failures.length > 0;
  }

  began(workload: string): void {
    console.log(`\n[${Math.round(process.uptime())} s] ${workload}`);
  }

  warmedUp(record: WarmUpRecord): void {
    this.#warmUps.push(record);
    console.log(`  ${record.system} warm-up: ${record.rates.join(', ')} /s${record.isSteady ? '' : ' (not steady)'}`);
  }

  measured(system: SystemName, samples: readonly Sample[]): void {
    this.#results.add(system, samples);
    console.log(`  ${system}: ${samples.map(describeSample).join('; ')}`);
    this.#write();
  }

  failed(failure: Failure): void {
    this.#failures.push(failure);
    console.log(`  ${failure.system} failed: ${failure.message}`);
    this.#write();
  }

  finish(): void {
    this.#write();
    const rows = this.#results.rows();
    const systems = this.run.systems.map(({ name }) => name);
    console.log(`\n${resultTable(rows, systems)}`);
    for (const { system, workload, message } of this.#failures)
      console.log(`Incomplete: ${system}, ${workload}: ${message}`);
    console.log(`\nWritten after ${Math.round(process.uptime())} s: ${join(this.folder, 'results')}.{md,json}`);
  }

  #write(): void {
    const report = { ...this.run, rows: this.#results.rows(), failures: this.#failures, warmUps: this.#warmUps };
    writeFileSync(join(this.folder, 'results.json'), resultJson(report));
    writeFileSync(join(this.folder, 'results.md'), resultMarkdown(report));
  }
}

function describeSample({ quantity, value }: Sample): string {
  return `${formatValue(quantity, value)} ${QUANTITIES[quantity].unit || QUANTITIES[quantity].label}`;
}
