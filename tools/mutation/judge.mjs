import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';

const KEPT_CHARACTERS = 2_000;

/** A child process that gives a verdict for each request. It starts on first use, and again after a hang or a crash. */
export class Judge {
  #options;
  #child = null;
  #stderr = '';
  #controls = new Map();

  /** @param {{ script: string, root: string, timeoutMs: number, mutantId?: string }} options */
  constructor(options) {
    this.#options = options;
  }

  ask(request, timeoutMs = this.#options.timeoutMs) {
    const child = (this.#child ??= this.#start());
    return new Promise((resolve) => {
      const end = (verdict) => {
        clearTimeout(timer);
        child.off('message', end).off('exit', onExit);
        resolve(verdict);
      };
      const onExit = (_, signal) =>
        end({ state: 'unclear', detail: signal === 'SIGKILL' ? 'no result in time' : this.#stderr });
      const timer = setTimeout(this.#kill, timeoutMs);
      child.on('message', end).on('exit', onExit).send(request);
    });
  }

  /** Keeps a failure only if the same request passes without the mutant. */
  async confirm(failure, request) {
    const key = JSON.stringify(request);
    if (!this.#controls.has(key)) this.#controls.set(key, await this.ask(request));
    const { state, detail } = this.#controls.get(key);
    return state === 'passed' ? failure : { state: 'unclear', detail: `without the mutant: ${detail}` };
  }

  async close() {
    if (this.#child === null) return;
    this.#child.disconnect();
    await once(this.#child, 'exit');
  }

  #kill = () => process.kill(-this.#child.pid, 'SIGKILL');

  #start() {
    const { script, root, mutantId = '' } = this.#options;
    const child = fork(join(root, 'tools/mutation', script), {
      cwd: root,
      // As the command `vitest` sets them.
      env: { ...process.env, TEST: 'true', VITEST: 'true', NODE_ENV: 'test', LATCHKEY_MUTANT: mutantId },
      execArgv: ['--min-semi-space-size=32', '--max-semi-space-size=32'],
      // A group of its own: workers that hang are ended together with their parent.
      detached: true,
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    child.stderr.on('data', (chunk) => (this.#stderr = (this.#stderr + chunk).slice(-KEPT_CHARACTERS))).unref();
    process.on('exit', this.#kill);
    return child.on('exit', () => {
      process.off('exit', this.#kill);
      this.#child = null;
    });
  }
}
