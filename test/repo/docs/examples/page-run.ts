// Runs the code blocks of one page in order, and compares what they print with its `text` blocks.
import { chmodSync, copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import ts from 'typescript';
import { expect, onTestFinished, vi } from 'vitest';
import { freePorts } from '../../../support/launcher/free-ports.js';
import { createAdministrator } from '../../../support/managed-postgres.js';
import { createDatabase, queryOnce, startNewPostgres } from '../../../support/postgres.js';
import { discardPostgres } from '../../../support/run-postgres.js';
import { scratchDirectory } from '../../../support/scratch.js';
import { ServerCluster } from '../../../support/server-cluster.js';
import { readSource, ROOT } from '../../rules/source-files.js';
import { codeBlocks, type Document } from '../documents.js';
import { type Block, isRun, parseBlock } from './block.js';
import { linkedProject, open, printed, type Terminal } from './page-shell.js';

/** The ports that pages use. Each run replaces them with free ones. */
const PORTS = [3000, 3001, 7301, 7302, 7303, 7304, 7305, 7401, 7402, 7403, 7404, 7405];
export const STARTS_CLUSTER = /\blatchkey (up|node)\b/;
const STARTED = '[example started]';
/** What the SDK, Node, Nest and Python print when something is wrong. */
const COMPLAINT = /^.*(LatchkeyWarning|Unhandled| WARN | ERROR |Traceback).*$/gm;
/** A page starts its nodes one by one, so on a busy machine the first ones wait long enough to say so. */
const WAITS_FOR_PEERS = /no peer is connected: |the first start of a cluster needs all its nodes/;
const WAIT = { timeout: 120_000, interval: 50 };
const COMPILER_OPTIONS = {
  module: ts.ModuleKind.ESNext,
  target: ts.ScriptTarget.ES2022,
  experimentalDecorators: true,
  emitDecoratorMetadata: true,
};

export class PageRun {
  readonly folder = linkedProject();
  private readonly terminals = new Map<string, Terminal>();
  private readonly outputs: [place: string, read: () => string][] = [];
  private readonly shownOutputs: string[] = [];
  private readonly variables: Record<string, string> = {};
  /** What the last block without a terminal has printed. */
  lastOutput = '';

  /** Runs the whole page, and each block with `step`. Its terminals stay open until `finish`. */
  static async start(
    page: Document,
    step = (run: PageRun, block: Block): Promise<void> => run.step(block),
  ): Promise<PageRun> {
    const run = new PageRun();
    for (const block of await run.prepare(page)) await step(run, block);
    return run;
  }

  /** Prepares the page for a node of the caller's, and runs only the blocks that `choose` returns. */
  static async startPart(
    path: string,
    nodePort: number,
    choose: (blocks: readonly Block[]) => readonly Block[],
  ): Promise<PageRun> {
    const run = new PageRun();
    for (const block of choose(await run.prepare({ path, text: readSource(path) }, nodePort))) await run.step(block);
    return run;
  }

  /** Variables that one script exports are set for the next, as in the reader's shell. */
  shell(script: string): Terminal {
    // One stream keeps errors and results in the order that a terminal shows.
    return open(`exec 2>&1\n[ ! -f ../exports ] || . ../exports\n${script}`, this.folder, this.variables);
  }

  terminal(name: string): Terminal {
    return this.terminals.get(name) ?? expect.fail(`no block has started the terminal "${name}"`);
  }

  /** Presses Ctrl-C in each terminal, and fails on any warning that the page does not show. */
  async finish(): Promise<void> {
    for (const [name, terminal] of [...this.terminals].toReversed()) {
      await terminal.signal('SIGINT');
      expect([0, 130, null], `terminal ${name}: ${terminal.output()}`).toContain(await terminal.exitCode);
    }
    const shownLines = this.shownOutputs.flatMap((text) => text.split('\n')).filter((line) => /\w/.test(line));
    for (const [place, read] of this.outputs) {
      const complaints = (read().match(COMPLAINT) ?? []).filter((line) => !WAITS_FOR_PEERS.test(line));
      const unshown = complaints.filter((complaint) => !shownLines.some((line) => printed(line).test(complaint)));
      expect(unshown, place).toEqual([]);
    }
  }

  private async prepare({ path, text: page }: Document, givenPort?: number): Promise<Block[]> {
    const [firstPort] = await freePorts(PORTS.length);
    const ports = new Map(PORTS.map((port, index) => [String(port), firstPort + index]));
    const read = (text: string): Block[] => codeBlocks({ path, text }, /.*/).map(parseBlock);
    const running = read(page).filter(isRun);
    const withPorts = (text: string): string =>
      text.replace(/(?<![\w.-])\d{4}\b/g, (port) => String(ports.get(port) ?? port));

    const startsCluster = running.some(({ language, text }) => language === 'sh' && STARTS_CLUSTER.test(text));
    const onlySavesFiles = running.every(({ file, terminal }) => file !== undefined && terminal === undefined);
    if (givenPort !== undefined || (!startsCluster && !onlySavesFiles)) {
      const nodePort = givenPort ?? (await startNode()).clientPort('n1');
      for (const port of ['7301', '7302', '7303']) ports.set(port, nodePort);
    }
    if (running.some(({ language, text }) => language === 'sql' || /\bpool\b|DATABASE_URL/.test(text)))
      this.variables['DATABASE_URL'] = await (page.includes('CREATE ROLE') ? startManagedServer() : createDatabase());
    const endpoints = ['7301', '7302', '7303'].map((port) => `http://127.0.0.1:${ports.get(port)}`);
    Object.assign(this.variables, {
      LATCHKEY_ENDPOINTS: [...new Set(endpoints)].join(),
      PATH: [...[this.folder, ROOT].map((root) => join(root, 'node_modules/.bin')), process.env['PATH']].join(
        delimiter,
      ),
      PORT: withPorts('3000'),
      NO_COLOR: '1',
    });
    copyFileSync(join(import.meta.dirname, 'launch.mjs'), join(this.folder, 'node_modules/launch.mjs'));
    // `up` and `init` would otherwise choose the default ports.
    const withFlags = page.replace(
      /\blatchkey (up|init)\b(?!.*--(?:client-port|env))(?!`)/g,
      '$& --client-port 7301 --peer-port 7401',
    );
    return read(withPorts(withFlags));
  }

  async step(block: Block): Promise<void> {
    const { language, place, text, file, terminal, tested, needs } = block;
    if (needs !== undefined) return;
    if (tested !== undefined)
      return expect(readSource(tested), `${place}: ${tested} must read this page`).toContain(block.path);
    if (language === 'text' && file === undefined) return this.compareOutput(block);
    const isCode = language === 'ts' || language === 'js';
    const name = file ?? (isCode ? `example-${block.line}.${language}` : undefined);
    const written = name === undefined ? null : this.write(name, text);
    if (file !== undefined && terminal === undefined) return;
    if (isCode)
      return this.run(block, `exec node node_modules/launch.mjs ${written} ${terminal === undefined ? '' : '--stay'}`);
    if (language === 'sql') return void (await queryOnce(String(this.variables['DATABASE_URL']), text));
    if (language !== 'sh') throw new Error(`${place}: a block in "${language}" needs file=, tested= or needs=`);
    // The reader copies the process number from what `up` has printed.
    const script = text.replace('<pid>', () => /^ +n\d +leader +\S+ +(\d+)$/m.exec(this.allOutput())?.[1] ?? '<pid>');
    return this.run(block, terminal === undefined ? `trap 'export -p > ../exports' EXIT\n${script}` : script);
  }

  private async run({ language, place, terminal: name, exit = '0' }: Block, script: string): Promise<void> {
    // A terminal that is used again gets Ctrl-C first.
    if (name !== undefined) await this.terminals.get(name)?.signal('SIGINT');
    const terminal = this.shell(script);
    this.outputs.push([place, terminal.output]);
    if (name === undefined) {
      const hasEnded = Promise.race([
        terminal.exitCode,
        timeout(`${place} does not end; is terminal= missing?`, terminal),
      ]);
      const exitCode = await hasEnded;
      this.lastOutput = terminal.output();
      return expect(exitCode, `${place}: ${this.lastOutput}`).toBe(Number(exit));
    }
    this.terminals.set(name, terminal);
    if (language === 'sh') return;
    await vi.waitUntil(() => terminal.output().includes(STARTED) || !terminal.isOpen(), WAIT);
    expect(terminal.output(), place).toContain(STARTED);
  }

  private async compareOutput({ place, text, terminal }: Block): Promise<void> {
    this.shownOutputs.push(text);
    const output = (): string =>
      (terminal === undefined ? this.lastOutput : this.terminal(terminal).output()).replace(`${STARTED}\n`, '');
    if (terminal !== undefined) {
      const hasPrinted = (): boolean => printed(text).test(output()) || !this.terminal(terminal).isOpen();
      await vi.waitUntil(hasPrinted, WAIT).catch(() => undefined);
    }
    expect(output(), `${place}:\n${output()}`).toMatch(printed(text));
  }

  /** @returns the file that Node can run */
  private write(name: string, text: string): string {
    const path = join(this.folder, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
    if (text.startsWith('#!')) chmodSync(path, 0o755);
    if (!name.endsWith('.ts')) return name;
    const { outputText } = ts.transpileModule(text, { compilerOptions: COMPILER_OPTIONS });
    writeFileSync(path.replace(/ts$/, 'js'), outputText);
    return name.replace(/ts$/, 'js');
  }

  private allOutput(): string {
    return this.outputs.map(([, read]) => read()).join('\n');
  }
}

/** Starts the node `n1`, which ends with the test. */
export async function startNode(): Promise<ServerCluster> {
  const settings = { LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 1).toString('base64')}` };
  const cluster = await ServerCluster.start({ size: 1, storage: 'memory', settings });
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  return cluster;
}

/** Roles belong to the whole server. @returns the URL of an administrator who is no superuser */
async function startManagedServer(): Promise<string> {
  const server = await startNewPostgres(join(scratchDirectory(), 'postgres'));
  onTestFinished(() => discardPostgres(server));
  return createAdministrator(server.url);
}

function timeout(message: string, terminal: Terminal): Promise<never> {
  return new Promise((_, reject) => {
    const timer = setTimeout(() => reject(new Error(`${message}\n${terminal.output()}`)), WAIT.timeout);
    void terminal.exitCode.finally(() => clearTimeout(timer));
  });
}
