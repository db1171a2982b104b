// Starts replicas of one service of the manual, as its page does.
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Latchkey } from '@latchkey/sdk';
import { expect, onTestFinished } from 'vitest';
import { freePorts } from '../../../support/launcher/free-ports.js';
import { createDatabase } from '../../../support/postgres.js';
import { ROOT } from '../../rules/source-files.js';
import type { Block } from '../examples/block.js';
import { PageRun, startNode, STARTS_CLUSTER } from '../examples/page-run.js';
import type { Terminal } from '../examples/page-shell.js';
import type { Service } from './services.js';

export type Replica = Terminal & { readonly shell: (script: string) => Terminal };
type Edit = (source: string) => string;

export const NEEDED = ['linux', 'postgres', 'bash', 'curl', 'psql', 'python3'];
const UNTIL_LISTENING = 'until (: > /dev/tcp/127.0.0.1/$PORT) 2> /dev/null; do sleep 0.1; done';
/** Serves the controllers of a page that shows no `main.ts`; see launch.mjs. */
const NEST_MAIN = {
  'served/main.ts': readFileSync(join(ROOT, 'examples/commonjs-nest/src/main.ts'), 'utf8'),
  'served/app.module.js': 'export const AppModule = globalThis.ExampleModule;',
};

export function withStep({ before, resource = '' }: Service): Edit {
  const step = `step(${resource})`;
  if (before.endsWith('()')) return (source) => source.replace(before, step);
  if (!before.startsWith('=>')) return (source) => source.replace(before, `await ${step};\n$&`);
  // The body of an arrow function, which ends with its line.
  return (source) =>
    source.replace(/^.*$/gm, (line) =>
      line.includes(before) ? line.replace(before, `=> ${step}.then(() $&`).replace(/;$/, ');') : line,
    );
}

export class Replicas {
  private constructor(
    readonly run: PageRun,
    readonly admin: Latchkey,
    private readonly command: string,
  ) {}

  /** @param name a page, its terminal and which use of that; or a folder */
  static async of(name: string, edit: Edit = (source) => source, setup: string = ':'): Promise<Replicas> {
    const [path = '', terminal, use = '1'] = name.split(' ');
    const node = await startNode();
    let command = '';
    const run = await PageRun.startPart(terminal ? path : 'examples/README.md', node.clientPort('n1'), (page) => {
      const own = page.filter((block) => block.terminal === terminal && block.language !== 'text')[Number(use) - 1];
      if (terminal === undefined || own === undefined) return [];
      command = own.language === 'sh' ? own.text : 'node node_modules/launch.mjs own.js --stay';
      const { terminal: _, ...saved } = { ...own, file: `own.${own.language}` };
      const edited = [...preparations(page, own), saved].map((block) => ({
        ...block,
        text: edit(block.text).replace(/\.listen\(\d+/, '.listen(process.env.PORT'),
      }));
      return [...edited, ...Object.entries(NEST_MAIN).map(([file, text]) => ({ ...saved, file, text }))];
    });
    await run.step({ path, place: name, line: 0, language: 'sh', text: setup });
    return new Replicas(run, await adminOf(run, node.endpoints), command || (await build(run, path, edit)));
  }

  async start(name: string): Promise<Replica> {
    const [port] = await freePorts(1);
    const shell = (script: string): Terminal => this.run.shell(`export PORT=${port} REPLICA=${name}\n${script}`);
    const preload = `export NODE_OPTIONS=--import=${join(import.meta.dirname, 'step.mjs')}`;
    // The shell outlives the signal, to pass on the exit code.
    return { ...shell(`trap : TERM\n${preload}\n${this.command}`), shell };
  }

  /** Starts a replica, and the script that makes it work. */
  async startWorking(name: string, trigger: string = ':'): Promise<Replica & { readonly caller: Terminal }> {
    const replica = await this.start(name);
    if (trigger.includes('$PORT')) await outputOf(replica.shell(UNTIL_LISTENING));
    return { ...replica, caller: replica.shell(trigger) };
  }

  async begins(name: string, replica: Replica): Promise<void> {
    await expect.poll(() => this.read('steps').includes(` ${name} begins`) || !replica.isOpen()).toBe(true);
    expect(this.read('steps'), replica.output()).toContain(` ${name} begins`);
  }

  /** Keeps the replica's steps from ending, until the result is called. */
  hold(name: string): () => void {
    const path = join(this.run.folder, `hold-${name}`);
    writeFileSync(path, '');
    return () => rmSync(path);
  }

  read(file: string): string {
    const path = join(this.run.folder, file);
    return existsSync(path) ? readFileSync(path, 'utf8') : '';
  }

  /** Call it when all replicas have ended. */
  expectExactCounts(): void {
    const steps = this.read('steps')
      .trim()
      .split('\n')
      .map((line) => line.split(' '));
    for (const resource of new Set(steps.map(([name]) => name))) {
      const events = steps.filter(([name]) => name === resource).map(([, , event]) => event);
      expect(events.join(''), `${resource} in\n${this.read('steps')}`).toBe(
        'beginsends'.repeat(Number(this.read(`count-${resource}`))),
      );
    }
  }
}

export async function outputOf(terminal: Terminal): Promise<string> {
  expect(await terminal.exitCode, terminal.output()).toBe(0);
  return terminal.output();
}

/** The files and tables before the service, the commands before any service, and the stand-in that a recipe calls. */
function preparations(page: readonly Block[], own: Block): readonly Block[] {
  const blocks = page.filter(
    ({ line, language, text }) => line < own.line && language !== 'text' && !STARTS_CLUSTER.test(text),
  );
  const firstLine = blocks.find(({ terminal }) => terminal !== undefined)?.line ?? own.line;
  return blocks.filter(({ terminal, file, language, line }) =>
    terminal === undefined ? file !== undefined || language === 'sql' || line < firstLine : terminal === 'warehouse',
  );
}

async function adminOf(run: PageRun, endpoints: readonly string[]): Promise<Latchkey> {
  const token = (await outputOf(run.shell('printf %s "$LATCHKEY_TOKEN"'))) || undefined;
  const admin = await connect({ endpoints, token });
  onTestFinished(() => admin.close());
  return admin;
}

/** @returns the command that starts the example */
async function build(run: PageRun, folder: string, edit: Edit): Promise<string> {
  cpSync(join(ROOT, folder), run.folder, { recursive: true });
  if (folder === 'examples/python') {
    rewrite(join(run.folder, 'example.py'), edit);
    return 'python3 -B example.py "$LATCHKEY_ENDPOINTS"';
  }
  for (const file of readdirSync(join(run.folder, 'src'))) rewrite(join(run.folder, 'src', file), edit);
  await outputOf(run.shell('tsc --noCheck'));
  return `DATABASE_URL=${await createDatabase()} node dist/main.js`;
}

const rewrite = (path: string, edit: Edit): void => writeFileSync(path, edit(readFileSync(path, 'utf8')));
