import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { Command } from 'commander';
import { LatchkeyProvider } from '../../../../apps/sdk/src/openfeature/index.js';
import { positiveInteger } from '../option-parsers.js';
import { summarize } from '../statistics.js';
import { SyncBuild } from './sync-build.js';

const FILES = 10;
const [FEW_KEYS, MANY_KEYS] = [500, 5_000];
const FLAGS = 5_000;
const ROUNDS = 5;
const KINDS = [
  ['first', 'first sync'],
  ['changed', 'every key changes, and a service reads each file'],
  ['layered', 'every key changes, and a service reads the files as layers'],
] as const;

type Times = Readonly<Record<(typeof KINDS)[number][0], number>>;
type Sample = Times & { readonly build: SyncBuild; readonly keyCount: number };

export function syncCommand(): Command {
  return new Command('sync')
    .description('syncs of a folder, and how long a plan stalls an OpenFeature provider; a few minutes')
    .option('--against <folder>', 'a built checkout, whose nodes, command line and SDK take turns with these')
    .option('--rounds <count>', 'of each sync', positiveInteger, ROUNDS)
    .action(async ({ against, rounds }: { readonly against?: string; readonly rounds: number }) => {
      await using own = await SyncBuild.start();
      await using other = against === undefined ? null : await SyncBuild.start(against);
      const builds = other === null ? [own] : [own, other];
      const samples: Sample[] = [];
      for (let round = 0; round < rounds; round += 1)
        for (const keyCount of [FEW_KEYS, MANY_KEYS])
          for (const build of round % 2 === 0 ? builds : builds.toReversed())
            samples.push({ build, keyCount, ...(await measureSyncs(build, keyCount, round)) });
      console.log(`${FILES} files, median of ${rounds}`);
      report(samples, own, other);
      await measureStall(own);
    });
}

function report(samples: readonly Sample[], own: SyncBuild, other: SyncBuild | null): void {
  for (const [kind, title] of KINDS) {
    const medianMs = (build: SyncBuild, keyCount: number): number =>
      summarize(samples.filter((each) => each.build === build && each.keyCount === keyCount).map((each) => each[kind]))
        .p50;
    const lineOf = (build: SyncBuild): string => {
      const [few, many] = [medianMs(build, FEW_KEYS), medianMs(build, MANY_KEYS)];
      return `${FEW_KEYS} keys ${few.toFixed(0)} ms, ${MANY_KEYS} keys ${many.toFixed(0)} ms (${(many / few).toFixed(1)}×)`;
    };
    console.log(`${title}\n  this build: ${lineOf(own)}`);
    if (other === null) continue;
    const ratio = medianMs(own, MANY_KEYS) / medianMs(other, MANY_KEYS);
    console.log(`  the other:  ${lineOf(other)}\n  ${MANY_KEYS} keys take ${ratio.toFixed(2)}× the other's time`);
  }
}

/** @throws unless the service has every new value when the command ends */
async function measureSyncs(build: SyncBuild, keyCount: number, round: number): Promise<Times> {
  const folder = build.newFolder(`keys-${keyCount}-${round}`);
  const namespaces = Array.from({ length: FILES }, (_, index) => `app-${keyCount}-${round}-${index}`);
  const syncMs = (value: number): Promise<number> => {
    for (const [file, name] of namespaces.entries()) {
      const lines = Array.from({ length: keyCount / FILES }, (_, index) => `  tenant-${file}-${index}: ${value}`);
      writeFileSync(join(folder, `${name}.yaml`), ['limits:', ...lines].join('\n'));
    }
    // With one author for all folders, each sync would look for the files of the others.
    return build.commandMs('sync', folder, '--author', `pipeline-${keyCount}-${round}`);
  };
  const servedMs = async (value: number, isLayered: boolean): Promise<number> => {
    await using service = await build.connect();
    const readers = isLayered ? [service.layers(namespaces)] : namespaces.map((name) => service.config(name));
    const objects = await Promise.all(readers.map((each) => each.live('limits')));
    const durationMs = await syncMs(value);
    const count = objects.flatMap((live) => Object.values(live.value)).filter((each) => each === value).length;
    if (count !== keyCount) throw new Error(`the service has ${count} of ${keyCount} new values`);
    return durationMs;
  };
  return { first: await syncMs(1), changed: await servedMs(2, false), layered: await servedMs(3, true) };
}

/** The provider runs in this process, which does nothing else meanwhile. */
async function measureStall(build: SyncBuild): Promise<void> {
  const folder = build.newFolder('flags');
  const flagOf = (percent: number): object => ({
    state: 'ENABLED',
    variants: { on: true, off: false },
    defaultVariant: 'off',
    targeting: { fractional: [['on', percent], ['off', 100 - percent]] }, // prettier-ignore
  });
  const commit = (percent: number): void => {
    const flags = Array.from({ length: FLAGS }, (_, index) => [`flag-${index}`, flagOf(index === 0 ? percent : 10)]);
    writeFileSync(join(folder, 'flags.flagd.json'), JSON.stringify({ flags: Object.fromEntries(flags) }));
  };
  commit(10);
  await build.commandMs('sync', folder);
  await using client = await build.connect();
  const provider = new LatchkeyProvider(client, { namespace: 'flags' });
  await provider.initialize();
  commit(90);
  const stalls: number[] = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    const delays = monitorEventLoopDelay({ resolution: 1 });
    delays.enable();
    await build.commandMs('plan', folder);
    delays.disable();
    stalls.push(delays.max / 1e6);
  }
  await provider.onClose();
  console.log(
    `longest stall of a provider while one of its ${FLAGS} flags is planned: median ${summarize(stalls).p50.toFixed(0)} ms, worst of ${ROUNDS} ${Math.max(...stalls).toFixed(0)} ms`,
  );
}
