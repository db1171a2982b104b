import { builtFile } from '../../../../test/support/launcher/built-file.js';
import { freePorts } from '../../../../test/support/launcher/free-ports.js';
import { Program, type Variables } from '../../../../test/support/launcher/program.js';
import { waitFor } from '../../../../test/support/wait-for.js';

const READY_LIMIT_MS = 120_000;

type PairMember = { readonly program: Program; readonly url: string };

/** An active process and its standby, each started by `latchkey node`. */
export class ProcessPair implements AsyncDisposable {
  private constructor(
    private readonly settings: Variables,
    public active: PairMember,
    public standby: PairMember,
  ) {}

  static async start(databaseUrl: URL, own: Variables): Promise<ProcessPair> {
    const settings = { LATCHKEY_STANDBY: 'true', LATCHKEY_DATABASE_URL: databaseUrl.href, ...own };
    return new ProcessPair(settings, await startMember(settings), await startMember(settings));
  }

  /** Call it once the standby has taken over, and the other has ended. */
  async replaceActive(): Promise<void> {
    this.active = this.standby;
    this.standby = await startMember(this.settings);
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

async function startMember(settings: Variables): Promise<PairMember> {
  const [port] = await freePorts(1);
  const url = `http://127.0.0.1:${port}`;
  const env = { PATH: process.env['PATH'], ...settings, LATCHKEY_CLIENT_PORT: String(port) };
  const program = Program.node([builtFile('cli/apps/cli/src/main.js'), 'node'], { env });
  const kill = (): void => void program.child.kill('SIGKILL');
  process.once('exit', kill);
  program.child.once('exit', () => process.off('exit', kill));
  const isReady = async (): Promise<true | null> => (await fetch(`${url}/readyz`)).ok || null;
  await waitFor(`${url} to be ready`, isReady, READY_LIMIT_MS, () => program.assertRuns());
  await program.printed(/"started"/);
  return { program, url };
}
