import { isDeepStrictEqual } from 'node:util';
import { scratchDirectory } from '../../../support/scratch.js';
import { RELEASE } from '../released-build.js';
import { Call, smaller, sourceOf } from './call.js';
import { differencesOf, type Difference } from './differences.js';
import { outcomeOf, type Outcome, type Settings } from './outcome.js';
import { Scope } from './scope.js';
import { alignRevisions, startSide, type Setup, type Side } from './side.js';

export type Finding = Difference & {
  readonly call: Call;
  /** The calls up to this one. */
  readonly program: readonly Call[];
  /** What both sides had before the call. */
  readonly stored: Settings;
  readonly outcomes: { readonly older: Outcome; readonly newer: Outcome };
};

const LAST_CALL = new Call('finalState');

/** The previous release and another side, which get the same calls. */
export class Comparison implements AsyncDisposable {
  private runCount = 0;
  private readonly folder = scratchDirectory();

  private constructor(private readonly sides: readonly [Side, Side]) {}

  static async start(newer: Setup): Promise<Comparison> {
    const older = await startSide({ node: RELEASE, client: RELEASE });
    try {
      return new Comparison([older, await startSide(newer)]);
    } catch (error) {
      await older[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Stops once the stored settings differ, because all later differences would follow from that one. */
  async run(program: readonly Call[]): Promise<readonly Finding[]> {
    const id = `run${String((this.runCount += 1)).padStart(6, '0')}-`;
    const run = { id, firstRevision: await alignRevisions(this.sides), folder: this.folder };
    await using one = new Scope(this.sides[0], run);
    await using other = new Scope(this.sides[1], run);
    const findings: Finding[] = [];
    let stored: Settings = {};
    for (const [index, call] of [...program, LAST_CALL].entries()) {
      const [older, newer] = await Promise.all([outcomeOf(one, call), outcomeOf(other, call)]);
      const context = { call, program: program.slice(0, index + 1), stored, outcomes: { older, newer } };
      findings.push(...differencesOf(older, newer).map((difference) => ({ ...difference, ...context })));
      if (!isDeepStrictEqual(older.settings, newer.settings)) break;
      stored = older.settings;
    }
    return findings;
  }

  /** Takes calls, options and fields out of a program for as long as it still has such a finding. */
  async shrink(finding: Finding, isWanted: (finding: Finding) => boolean): Promise<Finding> {
    for (const program of smaller(finding.program)) {
      // A list of calls shrinks to lists of calls.
      const found = (await this.run(program as Call[])).find(isWanted);
      if (found !== undefined) return this.shrink(found, isWanted);
    }
    return finding;
  }

  reproduction({ program, path, older, newer }: Finding): string {
    return [
      ...program.map((call) => `${sourceOf(call)};`),
      `// ${path.join(' > ')}`,
      `//   ${RELEASE.version}: ${sourceOf(older)}`,
      `//   this build: ${sourceOf(newer)}`,
    ].join('\n');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.sides.map(async (side) => side[Symbol.asyncDispose]()));
  }
}
