import { on } from 'node:events';
import { resolve } from 'node:path';
import { TestRunner, vi } from 'vitest';
// Vitest exports it nowhere else.
import { startTests } from 'vitest/internal/browser';

/** The switches and counters that instrumented code reads. */
const stryker = (globalThis['__stryker__'] ??= { mutantCoverage: { static: {}, perTest: {} } });
const OUTSIDE_TESTS = 'outside';

const getTasks = (task) => [task, ...(task.tasks ?? []).flatMap(getTasks)];
const getTests = (task) => getTasks(task).filter(({ type }) => type === 'test');

/**
 * Runs test files on request, again and again in one worker. A mutant is switched on in modules that stay loaded, which takes
 * milliseconds where a new run of Vitest takes a second.
 */
// oxlint-disable-next-line import/no-default-export -- Vitest takes the default export.
export default class SwitchingRunner extends TestRunner {
  /** What the loaded modules depend on; null for code without a mutant. */
  loadedWith = null;
  strayErrors = [];

  async onBeforeCollect() {
    for (const event of ['unhandledRejection', 'uncaughtException'])
      process.on(event, (error) => this.strayErrors.push(error));
    // Vitest's own hooks would report each run.
    const hooks = { onBeforeCollect: null, onCollectStart: null, onCollected: null, onTaskUpdate: null };
    const runner = Object.assign(Object.create(this), hooks);
    const parent = new BroadcastChannel('mutants');
    parent.postMessage('ready');
    for await (const [{ data }] of on(parent, 'message')) {
      if (data === null) break;
      parent.postMessage(await runner.serve(data));
    }
    parent.close();
  }

  async serve({ file, testIds, mutantId, hitLimit, loadWith = null, timeoutMs }) {
    if (loadWith !== this.loadedWith) vi.resetModules();
    this.loadedWith = loadWith;
    this.cancelRun = false;
    this.strayErrors.length = 0;
    this.config.testTimeout = this.config.hookTimeout = timeoutMs;
    this.workerState.filepath = resolve(file);
    const hits = (stryker.mutantCoverage.perTest = {});
    Object.assign(stryker, { activeMutant: mutantId, hitCount: 0, hitLimit, currentTestId: OUTSIDE_TESTS });
    const [task] = await startTests([{ filepath: resolve(file), testIds }], this);
    stryker.activeMutant = undefined;
    const failed = getTasks(task).find(({ result }) => result?.errors?.length > 0);
    const [error] = [...(failed?.result.errors ?? []), ...this.strayErrors];
    if (error !== undefined)
      return {
        state: 'failed',
        detail: `${file} > ${failed?.name}: ${error?.message}`,
        testIds: failed?.type === 'test' ? [failed.id] : testIds,
      };
    if (mutantId !== undefined) return { state: 'passed' };
    const tests = getTests(task).map(({ id, result }) => ({ id, ms: result?.duration ?? 0, hits: hits[id] ?? {} }));
    return { state: 'passed', tests, hitsOutside: hits[OUTSIDE_TESTS] ?? {} };
  }

  /** Vitest evaluates a setup file anew each time, but a test file only once. */
  importFile(path) {
    return super.importFile(path, 'setup');
  }

  onBeforeRunTask(test) {
    stryker.currentTestId = test.id;
    return super.onBeforeRunTask(test);
  }

  onAfterRunTask(test) {
    stryker.currentTestId = OUTSIDE_TESTS;
    if (test.result?.state === 'fail') this.cancelRun = true;
    return super.onAfterRunTask(test);
  }
}
