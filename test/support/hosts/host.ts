import { readFileSync } from 'node:fs';
import { builtFile } from '../launcher/built-file.js';
import { Program, type Variables } from '../launcher/program.js';

const NAMESPACES = ['--net', '--mount', '--uts', '--ipc'];

/** Linux namespaces that act as a machine. It has only loopback at first, and its programs end with this process. Needs root. */
export class Host implements AsyncDisposable {
  private constructor(
    readonly name: string,
    private readonly init: Program,
  ) {}

  static async boot(name: string): Promise<Host> {
    const script = `
      echo ${name} > /proc/sys/kernel/hostname
      mount -t tmpfs tmpfs /dev/shm
      ip link set lo up
      for each in all default; do echo 0 > /proc/sys/net/ipv4/conf/$each/rp_filter; done
      echo ready
      cat`;
    const init = new Program('unshare', [...NAMESPACES, '--pid', '--fork', '--mount-proc', 'sh', '-ec', script], {
      detached: true,
    });
    await init.nextLine();
    return new Host(name, init);
  }

  get pid(): number {
    return Number(this.init.child.pid);
  }

  /** The arguments of `nsenter` that run a command here. */
  entering(command: readonly string[]): string[] {
    this.init.assertRuns();
    const { pid } = this;
    return [`--target=${pid}`, ...NAMESPACES, `--pid=/proc/${pid}/ns/pid_for_children`, '--wd', ...command];
  }

  start(command: readonly string[], variables: Variables = {}): Program {
    return new Program('nsenter', this.entering(command), {
      env: { PATH: process.env['PATH'], ...variables },
      detached: true,
    });
  }

  /** Runs a shell script, and returns its output. @throws Error if it fails */
  async run(script: string, variables?: Variables): Promise<string> {
    const { code, stdout, stderr } = await this.start(['sh', '-ec', script], variables).ended;
    if (code !== 0) throw new Error(`${this.name}: ${script}: exit code ${code}: ${stdout}${stderr}`);
    return stdout.trim();
  }

  /** Adds a device that delays the packets which are routed to it. It lasts until the program is stopped. */
  async addDelayLine(device: string, delayMs: number): Promise<Program> {
    const line = this.start(['python3', builtFile('../test/support/hosts/delay-line.py'), device, String(delayMs)]);
    await line.nextLine();
    await this.run(`ip link set ${device} txqueuelen 10000 up`);
    return line;
  }

  /** Kills all its programs. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.init.child.stdin?.end();
    await this.init.ended;
  }
}

/** Stops a program of `Host.start`, whose `nsenter` passes no signal on. */
export async function stopOnHost({ child: { pid }, ended, runs }: Program): Promise<void> {
  const child = runs ? Number(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8')) : 0;
  if (child > 0) process.kill(child, 'SIGTERM');
  await ended;
}
