import { Command, Option } from 'commander';
import { STORAGE_KINDS, type StorageKind } from '../cluster/process-cluster.js';
import { listOf } from '../../support/measuring/option-parsers.js';
import { LIMIT_CASES } from './cases/index.js';
import { SIZES, type LimitCase, type SizeName } from './limit-case.js';
import { measureCase } from './measure-case.js';

const MAX_BLOCK_MS = 150;
const MAX_MEMORY_MIB = 1_024;
const NAMES = LIMIT_CASES.map(({ name }) => name);

type Options = { readonly only?: readonly string[]; readonly sizes: readonly SizeName[]; readonly store: StorageKind };

export const limitsCommand = (): Command =>
  new Command('limits')
    .description('the longest block and the peak memory of any node, for each operation at its limits; needs Linux')
    .option('--only <names>', NAMES.join(', '), listOf(NAMES))
    .option('--sizes <names>', 'ten times the usual size, and the limit', listOf(SIZES), SIZES)
    .addOption(new Option('--store <kind>').choices(STORAGE_KINDS).default('embedded'))
    .action(measureLimits);

async function measureLimits({ only = NAMES, sizes, store }: Options): Promise<void> {
  for (const limitCase of LIMIT_CASES.filter(({ name }) => only.includes(name))) {
    for (const size of sizes.flatMap((name) => limitCase.sizes[name] ?? [])) {
      const label = `${limitCase.name}, ${size.toLocaleString('en-US')} ${limitCase.unit}`;
      console.log(`${label}: ${await outcomeOf(limitCase, size, store)}`);
    }
  }
}

async function outcomeOf(limitCase: LimitCase, size: number, store: StorageKind): Promise<string> {
  try {
    const { blockMs, peakMib, anonymousMib, elapsedMs, elections } = await measureCase(limitCase, size, store);
    const isDeposed = elections > 0 && !limitCase.drives.includes('POST /v1/leadership/transfer');
    const isMissed = isDeposed || blockMs >= MAX_BLOCK_MS || peakMib > MAX_MEMORY_MIB;
    if (isMissed) process.exitCode = 1;
    const memory = `${peakMib.toFixed(0)} MiB (${anonymousMib.toFixed(0)} without mapped files)`;
    const figures = `block ${blockMs.toFixed(0)} ms, peak ${memory}, took ${elapsedMs.toFixed(0)} ms`;
    return `${figures}${elections > 0 ? `, ${elections} new terms` : ''}${isMissed ? '; MISSED' : ''}`;
  } catch (error) {
    process.exitCode = 1;
    return `FAILED: ${error instanceof Error ? error.message : String(error)}`;
  }
}
