import { execFile } from 'node:child_process';
import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { delimiter, dirname, join } from 'node:path';
import { Program, type Variables } from './launcher/program.js';
import { ROOT, sharedInstall, userEnvironment, type Dependencies } from './package-install.js';

/** For a hook or test that creates a project: it may have to pack and install first. */
export const INSTALL_TIMEOUT_MS = 600_000;

export type ProjectOptions = {
  /** A folder of the checkout to start from, such as `examples/nest-orders`. */
  readonly copy?: string;
  /** Contents by path. Without a package.json, the project is CommonJS. */
  readonly files?: Readonly<Record<string, string>>;
  /** Replaces `DEFAULT_DEPENDENCIES`. Every distinct set costs one `npm install`. */
  readonly dependencies?: Dependencies;
};

/** A user's project outside the checkout, with the packed `latchkey` and `@latchkey/sdk` installed by npm. */
export class PackageProject implements AsyncDisposable {
  readonly #started: Program[] = [];

  constructor(readonly path: string) {}

  /** The project is a new folder below a shared install, whose node_modules it must not change. */
  static async create({ copy, files = {}, dependencies }: ProjectOptions = {}): Promise<PackageProject> {
    const project = new PackageProject(await mkdtemp(join(await sharedInstall(dependencies), 'project-')));
    await project.write({ 'package.json': '{ "private": true }' });
    if (copy !== undefined)
      await cp(join(ROOT, copy), project.path, { recursive: true, filter: (path) => !path.endsWith('node_modules') });
    await project.write(files);
    return project;
  }

  async write(files: Readonly<Record<string, string>>): Promise<void> {
    for (const [name, content] of Object.entries(files)) {
      await mkdir(dirname(join(this.path, name)), { recursive: true });
      await writeFile(join(this.path, name), content);
    }
  }

  /** Runs `node` or an installed program (`tsc`, `jest`, `latchkey`). Rejects with its `code` and output if it fails. */
  run(program: string, args: readonly string[] = [], env: Variables = {}): Promise<{ stdout: string; stderr: string }> {
    return new Promise((resolve, reject) => {
      execFile(
        program,
        args,
        { ...this.#options(program, env), timeout: INSTALL_TIMEOUT_MS },
        (error, stdout, stderr) => {
          if (error === null) resolve({ stdout, stderr });
          else reject(Object.assign(new Error(error.message + stdout), { code: error.code, stdout, stderr }));
        },
      );
    });
  }

  /** Starts a program that runs until it is stopped or the project is disposed of. */
  start(program: string, args: readonly string[] = [], env: Variables = {}): Program {
    const started = new Program(program, args, this.#options(program, env));
    this.#started.push(started);
    return started;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const started of this.#started.toReversed()) {
      // npx does not pass the signal on.
      started.child.stdin?.end();
      await started.stop();
      await started.ended;
    }
    await rm(this.path, { recursive: true, force: true });
  }

  #options(program: string, variables: Variables): { cwd: string; env: NodeJS.ProcessEnv } {
    const env = userEnvironment(program);
    const bins = [this.path, dirname(this.path)].map((folder) => join(folder, 'node_modules/.bin'));
    return { cwd: this.path, env: { ...env, PATH: [...bins, env['PATH']].join(delimiter), ...variables } };
  }
}
