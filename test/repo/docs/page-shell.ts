// Runs the commands of a page as its reader would.
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { onTestFinished } from 'vitest';
import { Program } from '../../support/launcher/program.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ROOT } from '../rules/source-files.js';

export type Terminal = ReturnType<typeof open>;

/** A project in which `npx latchkey` and `@latchkey/sdk` resolve to the build. test/release/packages installs the tarballs. */
export function linkedProject(): string {
  const folder = scratchDirectory();
  const sdk = join(folder, 'node_modules/@latchkey/sdk');
  for (const path of [sdk, join(folder, 'node_modules/.bin')]) mkdirSync(path, { recursive: true });
  writeFileSync(join(folder, 'package.json'), '{}');
  writeFileSync(join(sdk, 'package.json'), '{"type": "module", "exports": "./index.js"}');
  const built = pathToFileURL(join(ROOT, 'dist/sdk/apps/sdk/src/index.js'));
  writeFileSync(join(sdk, 'index.js'), `export * from '${built.href}';`);
  symlinkSync(join(ROOT, 'apps/cli/bin/latchkey.mjs'), join(folder, 'node_modules/.bin/latchkey'));
  return folder;
}

export function open(script: string, cwd: string, endpoints: string, variables: Record<string, string> = {}) {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('npm_'));
  // npx must never look for the name in a registry.
  const npm = { npm_config_offline: 'true', npm_config_yes: 'false', npm_config_update_notifier: 'false' };
  const env = { ...Object.fromEntries(inherited), ...npm, LATCHKEY_ENDPOINTS: endpoints, ...variables };
  const shell = new Program('sh', ['-ec', script], { cwd, env, detached: true });
  let isOpen = true;
  const closed = shell.ended.finally(() => (isOpen = false));
  const pressCtrlC = async () => {
    if (isOpen) process.kill(-Number(shell.child.pid), 'SIGINT');
    await closed;
  };
  onTestFinished(pressCtrlC);
  return { output: () => shell.output, exitCode: closed.then(({ code }) => code), pressCtrlC };
}

/** Matches whole lines. `…` is any text within a line, and the width of a table's columns is ignored. */
export function printed(text: string): RegExp {
  const escaped = text.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&');
  return new RegExp(`^${escaped.replace(/ +/g, ' +').replaceAll('…', '.*')}`, 'm');
}
