import { createRequire, isBuiltin } from 'node:module';
import { sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { moduleResolve } from 'import-meta-resolve';
import type { Plugin, PluginFactories, PluginOptions } from '../plugins/plugin.js';
import type { Environment } from './environment.js';
import { SettingsError } from './settings-error.js';
import { STORAGE_KINDS, type NodeSettings } from './settings.js';

export const MAX_OPTIONS_BYTES = 65_536;

/** Which store and transport the node uses. Modules are located, but not loaded. @throws SettingsError */
export function readAdapters(
  environment: Environment,
  factories: PluginFactories,
): Pick<NodeSettings, 'storage' | 'transport'> {
  return {
    storage: readAdapter(environment, 'LATCHKEY_STORAGE', STORAGE_KINDS, factories.storage),
    transport: readAdapter(environment, 'LATCHKEY_TRANSPORT', ['socketio'], factories.transport),
  };
}

function readAdapter<Kind extends string, Factory>(
  environment: Environment,
  variable: 'LATCHKEY_STORAGE' | 'LATCHKEY_TRANSPORT',
  kinds: readonly Kind[],
  factory: Factory | undefined,
): Kind | Plugin<Factory> {
  const name = environment[variable];
  const optionsVariable = `${variable}_OPTIONS` as const;
  const optionsText = environment[optionsVariable];
  const kind = kinds.find((known) => known === name);
  if (factory === undefined && kind !== undefined) {
    if (optionsText !== '') throw new SettingsError(optionsVariable, `is for plug-ins, but ${variable} is ${kind}`);
    return kind;
  }
  const source = factory ?? locate(name);
  if (source === null) {
    // A database URL in the wrong variable must not reveal its password.
    const missing = `no module ${JSON.stringify(name.replace(/(?<=:\/\/)[^/].*/s, '…'))} was found from ${process.cwd()}`;
    throw new SettingsError(variable, `must be ${kinds.join(', ')} or a module, and ${missing}`);
  }
  return { source, options: parseOptions(optionsVariable, optionsText) };
}

/**
 * Resolves a module as `import` would, then as `require` would: from the working directory, and a package also from
 * where Latchkey is installed.
 */
function locate(specifier: string): URL | null {
  if (isBuiltin(specifier)) return null;
  const bases = [pathToFileURL(process.cwd() + sep), ...(specifier.startsWith('.') ? [] : [new URL(import.meta.url)])];
  const attempts = bases.flatMap((base) => [
    (): URL => moduleResolve(specifier, base, new Set(['node', 'import'])),
    (): URL => pathToFileURL(createRequire(base).resolve(specifier)),
  ]);
  for (const attempt of attempts) {
    try {
      const url = attempt();
      if (url.protocol === 'file:') return url;
    } catch {
      // Not found this way.
    }
  }
  return null;
}

function parseOptions(variable: string, text: string): PluginOptions {
  if (text === '') return {};
  if (Buffer.byteLength(text) > MAX_OPTIONS_BYTES)
    throw new SettingsError(variable, `must be at most ${MAX_OPTIONS_BYTES} bytes`);
  try {
    const options: unknown = JSON.parse(text);
    if (typeof options === 'object' && options !== null && !Array.isArray(options)) return { ...options };
  } catch {
    // The parser's message quotes the text, which may hold a password.
  }
  throw new SettingsError(variable, 'must be a JSON object');
}
