import { writeFileSync } from 'node:fs';
import { Judge } from '../judge.mjs';

/** A slower test gets a run of its own, after the others. */
const QUICK_TEST_MS = 50;
/** A mutant that is reached this many times as often as its original is in an endless loop. */
const HIT_FACTOR = 100;
const MIN_TIMEOUT_MS = 1_500;
const TIMEOUT_FACTOR = 10;
/** For the modules that a test file is the first to load. */
const LOADING_MS = 6_000;
const BASELINE_TIMEOUT_MS = 300_000;

const sum = (numbers) => numbers.reduce((total, each) => total + each, 0);
const isLate = ({ state, detail }) => state === 'unclear' || /timed out in/.test(detail);
const timeLimitOf = (tests) => MIN_TIMEOUT_MS + TIMEOUT_FACTOR * sum(tests.map(({ ms }) => ms));

/** Tries mutants against the tests that reach them. */
export class Trials {
  #judge = new Judge({ script: 'generated/test-process.mjs', root: process.cwd(), timeoutMs: BASELINE_TIMEOUT_MS });
  #isStarted = false;
  #files = [];
  #lastKiller = null;

  /** @param {Record<string, string>} sources instrumented code, by the path that it stands in for */
  async use(sources) {
    await this.close();
    writeFileSync(process.env.LATCHKEY_INSTRUMENTED, JSON.stringify(sources));
  }

  async close() {
    this.#isStarted = false;
    await this.#judge.close();
  }

  /** Notes what each test of the file reaches. @throws Error if a test fails, at once or when it is repeated */
  async add(file) {
    this.#files.push({ file, ...(await this.#expectPass({ file, loadWith: file })) });
    // A mutant's run always follows another in its worker, so a test that passes only once would kill every mutant.
    await this.#expectPass({ file, loadWith: file });
  }

  /** @returns {Promise<'killed' | 'hangs' | 'survives' | 'unreached'>} */
  async of(mutantId) {
    const runs = this.#runsFor(mutantId);
    for (const run of runs) {
      let verdict = await this.#ask(run);
      if (isLate(verdict) || (verdict.state === 'failed' && !(await this.#passesWithout(run, verdict)))) {
        // An earlier mutant may have left something behind, or the machine has become slow.
        await this.close();
        verdict = await this.#ask(run);
        await this.close();
      }
      if (verdict.state === 'passed') continue;
      this.#lastKiller = run.file;
      return isLate(verdict) || /Hit count limit/.test(verdict.detail) ? 'hangs' : 'killed';
    }
    return runs.length === 0 ? 'unreached' : 'survives';
  }

  /** @throws Error if the tests fail in a new worker without the mutant */
  async #ask(run) {
    // A slow start or a slow machine must not look like a hang.
    const { tests } = this.#isStarted
      ? { tests: [] }
      : await this.#expectPass({ file: run.file, testIds: run.testIds });
    const timeoutMs = Math.max(run.timeoutMs, timeLimitOf(tests));
    const verdict = await this.#judge.ask({ ...run, timeoutMs }, LOADING_MS + timeoutMs);
    this.#isStarted = verdict.state !== 'unclear';
    return verdict;
  }

  async #expectPass(request) {
    const verdict = await this.#judge.ask({ ...request, timeoutMs: BASELINE_TIMEOUT_MS });
    if (verdict.state !== 'passed') throw new Error(`${request.file} fails without a mutant: ${verdict.detail}`);
    return verdict;
  }

  async #passesWithout({ file, timeoutMs }, { testIds }) {
    return (await this.#ask({ file, testIds, timeoutMs })).state === 'passed';
  }

  /** The likeliest and the cheapest first. */
  #runsFor(mutantId) {
    // Code that runs as a module loads needs the mutant at that time, and can affect any test.
    const loadWith = this.#files.some(({ hitsOutside }) => mutantId in hitsOutside) ? mutantId : null;
    const runs = this.#files.flatMap(({ file, tests, hitsOutside }) => {
      const reaching = tests.filter(({ hits }) => mutantId in hitsOutside || mutantId in hits);
      const slow = reaching.filter(({ ms }) => ms > QUICK_TEST_MS);
      const groups = [reaching.filter((test) => !slow.includes(test)), ...slow.map((test) => [test])];
      return groups
        .filter((group) => group.length > 0)
        .map((group) => {
          const ms = sum(group.map((test) => test.ms));
          const hitCount = sum([hitsOutside, ...group.map(({ hits }) => hits)].map((hits) => hits[mutantId] ?? 0));
          const limits = { hitLimit: HIT_FACTOR * (hitCount + 10), timeoutMs: timeLimitOf(group) };
          const rank = file === this.#lastKiller ? ms / 10 : ms;
          return { file, testIds: group.map(({ id }) => id), mutantId, loadWith, rank, ...limits };
        });
    });
    return runs.sort((left, right) => left.rank - right.rank);
  }
}
