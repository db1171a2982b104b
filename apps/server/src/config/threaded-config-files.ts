import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import { ConfigFileError, type ConfigFile, type ParsedConfigFile, type Settings } from '@latchkey/config-files';
import type { ConfigFormat } from '@latchkey/contracts';
import type { ConfigFiles } from '@latchkey/node-service';
import type { FileJob, FileReply } from './config-files.worker.js';

/** Right both beside this file and from a chunk of the bundle. */
const WORKER_FILE = new URL('../config/config-files.worker.js', import.meta.url);
const MAX_JOB_MS = 30_000;
const MAX_HEAP_MB = 512;
const IDLE_MS = 10_000;

/** Undefined when the node runs from TypeScript sources, which a worker thread cannot load. */
export const threadedConfigFiles = (): ConfigFiles | undefined =>
  existsSync(WORKER_FILE) ? new ThreadedConfigFiles() : undefined;

/** Handles one file at a time in a worker thread: a large YAML file takes longer than an election timeout. */
class ThreadedConfigFiles implements ConfigFiles {
  private worker: Worker | null = null;
  private idleTimer: NodeJS.Timeout | undefined;
  private lastJob: Promise<unknown> = Promise.resolve();

  read(file: ConfigFile, current: Settings): Promise<ParsedConfigFile> {
    return this.enqueue({ read: [file, current] });
  }

  write(settings: Settings, format: ConfigFormat): Promise<string> {
    return this.enqueue({ write: [settings, format] });
  }

  private async enqueue<Result>(job: FileJob): Promise<Result> {
    const running = this.lastJob.then(() => this.run<Result>(job));
    this.lastJob = running;
    const reply = await running;
    if ('refusal' in reply) throw new ConfigFileError(reply.refusal);
    return reply.result;
  }

  /** Never rejects. */
  private async run<Result>(job: FileJob): Promise<FileReply<Result>> {
    clearTimeout(this.idleTimer);
    try {
      this.worker ??= new Worker(WORKER_FILE, {
        execArgv: [],
        resourceLimits: { maxOldGenerationSizeMb: MAX_HEAP_MB },
      }).on('error', () => undefined);
      this.worker.postMessage(job);
      const [reply] = await once(this.worker, 'message', { signal: AbortSignal.timeout(MAX_JOB_MS) });
      this.worker.unref();
      this.idleTimer = setTimeout(() => this.release(), IDLE_MS).unref();
      return reply as FileReply<Result>;
    } catch (error) {
      this.release();
      return {
        refusal: `the file could not be processed within ${MAX_JOB_MS} ms and ${MAX_HEAP_MB} MiB: ${String(error)}`,
      };
    }
  }

  private release(): void {
    void this.worker?.terminate();
    this.worker = null;
  }
}
