import type { Claim } from './check.js';
import { DEMO, GROUP } from './config.js';
import { waitUntil, type Stage } from './events.js';
import type { WorkerProcess } from './worker-process.js';

/** Waits until the workers hold all partitions in even shares, and returns the owner of each. */
export async function evenOwners({ latchkey, workers, report, signal }: Stage): Promise<readonly unknown[]> {
  const group = latchkey.partitions(GROUP);
  let owners: readonly unknown[] = [];
  const shareOf = ({ name }: WorkerProcess): number => owners.filter((owner) => owner === name).length;
  await waitUntil(async () => {
    owners = await Promise.all(
      Array.from({ length: DEMO.partitions }, async (_, index) => (await group.ownerOf(String(index)))?.owner),
    );
    const shares = workers.map(shareOf);
    return (
      shares.reduce((sum, share) => sum + share) === DEMO.partitions && Math.max(...shares) - Math.min(...shares) <= 1
    );
  }, signal);
  report.step(
    `shares of the ${DEMO.partitions} partitions: ${workers.map((each) => `${each.name} ${shareOf(each)}`).join(', ')}`,
  );
  return owners;
}

export async function addWorker(stage: Stage): Promise<Claim> {
  const before = await evenOwners(stage);
  const { name } = await stage.startWorker();
  stage.report.step(`${name} has joined`);
  const moved = (await evenOwners(stage)).filter((owner, index) => owner !== before[index]);
  const takenCount = moved.filter((owner) => owner === name).length;
  return {
    holds: takenCount >= Math.floor(DEMO.partitions / stage.workers.length),
    text: `${name} joined and took ${takenCount} partitions; ${DEMO.partitions - moved.length} stayed where they were`,
  };
}

export async function killWorker(stage: Stage): Promise<void> {
  const victim = stage.workers.shift();
  const killedAt = performance.now();
  await victim?.kill();
  stage.report.step(`killed ${victim?.name} (SIGKILL)`);
  await evenOwners(stage);
  stage.report.step(`the others went on from its checkpoints after ${Math.round(performance.now() - killedAt)} ms`);
}
