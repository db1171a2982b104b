// Runs the commands of a page as its reader would.
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { Program, type Variables } from '../../../support/launcher/program.js';
import { scratchDirectory } from '../../../support/scratch.js';
import { ROOT } from '../../rules/source-files.js';

export type Terminal = ReturnType<typeof open>;

/**
 * A project in which `latchkey` and `@latchkey/sdk` resolve to the build, and other packages to those of the repository.
 * test/distribution/packages installs the tarballs.
 */
export function linkedProject(): string {
  const parent = scratchDirectory();
  symlinkSync(join(ROOT, 'node_modules'), join(parent, 'node_modules'));
  const folder = join(parent, 'project');
  mkdirSync(join(folder, 'node_modules/.bin'), { recursive: true });
  writeFileSync(join(folder, 'package.json'), '{"type": "module"}');
  // A copy, because Vitest would take a linked package for source code, and load it twice.
  cpSync(join(ROOT, 'dist/sdk-package'), join(folder, 'node_modules/@latchkey/sdk'), { recursive: true });
  symlinkSync(ROOT, join(folder, 'node_modules/latchkey'));
  symlinkSync(join(ROOT, 'apps/cli/bin/latchkey.mjs'), join(folder, 'node_modules/.bin/latchkey'));
  return folder;
}

export function open(script: string, cwd: string, variables: Variables) {
  const inherited = Object.entries(process.env).filter(([name]) => !/^(npm_|VITEST)/.test(name));
  // npx must never look for the name in a registry.
  const npm = { npm_config_offline: 'true', npm_config_yes: 'false', npm_config_update_notifier: 'false' };
  const env = { ...Object.fromEntries(inherited), ...npm, ...variables };
  const shell = new Program('bash', ['-ec', script], { cwd, env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
  let isOpen = true;
  const closed = shell.ended.finally(() => (isOpen = false));
  const signal = async (name: NodeJS.Signals) => {
    if (isOpen) process.kill(-Number(shell.child.pid), name);
    await closed;
  };
  onTestFinished(async () => {
    // A failed page may leave a program that waits for a cluster which is gone.
    const timer = setTimeout(() => void signal('SIGKILL'), 10_000);
    await signal('SIGINT');
    clearTimeout(timer);
  });
  return {
    output: () => shell.output,
    isOpen: () => isOpen,
    /** Null if a signal ended the shell. */
    exitCode: closed.then(({ code }) => code),
    signal,
  };
}

/** Matches whole lines. `…` is any text within a line, and the width of a table's columns is ignored. */
export function printed(text: string): RegExp {
  const escaped = text.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&');
  return new RegExp(`^${escaped.replace(/ +/g, ' +').replaceAll('…', '.*')}`, 'm');
}
