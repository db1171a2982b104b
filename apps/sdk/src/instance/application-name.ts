import { readFileSync } from 'node:fs';
import { dirname, join, parse, resolve, sep } from 'node:path';

/** The name in the nearest package.json above the script, or else the script's own name. */
export function applicationName(script: string | undefined): string {
  try {
    // A script in node_modules is a launcher, such as a process manager or a test runner.
    const isOwn = script !== undefined && !script.split(sep).includes('node_modules');
    const name = packageNameAbove(isOwn ? dirname(resolve(script)) : process.cwd());
    if (name !== null) return name;
  } catch {
    // The working directory has been removed.
  }
  return parse(script ?? '').name || 'node';
}

function packageNameAbove(directory: string): string | null {
  try {
    const { name }: { readonly name?: unknown } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));
    if (typeof name === 'string' && name !== '') return name;
  } catch {
    // Missing, malformed or not permitted: a name is no reason to fail.
  }
  return dirname(directory) === directory ? null : packageNameAbove(dirname(directory));
}
