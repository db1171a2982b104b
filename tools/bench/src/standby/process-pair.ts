import { resolve } from 'node:path';
import { builtFile } from '../../../../test/support/launcher/built-file.js';
import { freePorts } from '../../../../test/support/launcher/free-ports.js';
import { Program, type Variables } from '../../../../test/support/launcher/program.js';
import { waitFor } from '../../../../test/support/wait-for.js';

const CLI = 'cli/apps/cli/src/main.js';
const READY_LIMIT_MS = 120_000;

type PairMember = { readonly program: Program; readonly url: string };

/** An active process and its standby, each started by `latchkey node`. */
export class ProcessPair implements AsyncDisposable {
  private constructor(
    private readonly startNext: () => Promise<PairMember>,
    public active: PairMember,
    public standby: PairMember,
  ) {}

  /** @param checkout the folder of another build */
  static async start(databaseUrl: URL, own: Variables, checkout?: string): Promise<ProcessPair> {
    const settings = { LATCHKEY_STANDBY: 'true', LATCHKEY_DATABASE_URL: databaseUrl.href, ...own };
    const cli = checkout === undefined ? builtFile(CLI) : resolve(checkout, 'dist', CLI);
    const startNext = (): Promise<PairMember> => startMember(cli, settings);
    return new ProcessPair(startNext, await startNext(), await startNext());
  }

  /** Call it once the standby has taken over, and the other has ended. */
  async replaceActive(): Promise<void> {
    this.active = this.standby;
    this.standby = await this.startNext();
  }

  /** A takeover that nobody asked for would swap what is measured. */
  assertRoles(): void {
    const { output } = this.standby.program;
    if (output.includes('is now active')) throw new Error(`the standby has taken over:\n${output}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.active, this.standby].map(({ program }) => program.stop('SIGKILL')));
  }
}

async function startMember(cli: string, settings: Variables): Promise<PairMember> {
  const [port] = await freePorts(1);
  const url = `http://127.0.0.1:${port}`;
  const env = { PATH: process.env['PATH'], ...settings, LATCHKEY_CLIENT_PORT: String(port) };
  const program = Program.node([cli, 'node'], { env });
  const kill = (): void => void program.child.kill('SIGKILL');
  process.once('exit', kill);
  program.child.once('exit', () => process.off('exit', kill));
  const isReady = async (): Promise<true | null> => (await fetch(`${url}/readyz`)).ok || null;
  await waitFor(`${url} to be ready`, isReady, READY_LIMIT_MS, () => program.assertRuns());
  await program.printed(/"started"/);
  return { program, url };
}
