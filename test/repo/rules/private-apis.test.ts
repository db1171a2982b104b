import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { build, type Plugin } from 'rolldown';
import { describe, expect, it } from 'vitest';
import {
  deferFetchClasses,
  omitGlobalWebSocket,
  omitUnusedImports,
  UNUSED_IMPORTS,
} from '../../../tools/packaging/quick-start.mjs';
import { kindOf } from '../../support/suites.js';
import { readSource, ROOT, typescriptFiles } from './source-files.js';

it('lists each private API with a test of the gate', () => {
  const [, section = ''] = /## Private APIs(.*?)\n#/s.exec(readSource('docs/internals/architecture.md')) ?? [];
  const rows = section
    .split('\n')
    .filter((line) => line.startsWith('|'))
    .slice(2);
  const gate = typescriptFiles().filter((path) => path.endsWith('.test.ts') && kindOf(path) !== 'release');
  expect(rows).not.toEqual([]);
  for (const row of rows) {
    const [file = '', test = ''] = row
      .split('|')
      .slice(-3)
      .map((cell) => cell.replaceAll(/[` ]/g, ''));
    expect(existsSync(join(ROOT, file)), file).toBe(true);
    expect(
      gate.filter((path) => path.includes(`/${test}.`)),
      `the test of ${file}`,
    ).not.toEqual([]);
  }
});

describe('the patches of bundled libraries', () => {
  const bundle = async (input: string[], plugins: Plugin[]) =>
    (await build({ cwd: ROOT, platform: 'node', input, plugins, write: false, logLevel: 'silent' })).output;

  it('each leave out an import that the library still has', async () => {
    const omitted: { importer: string; id: string }[] = [];
    const recorder: Plugin = {
      name: 'recorder',
      moduleParsed({ id: importer, importedIds }) {
        for (const [, id] of importedIds.map((each) => each.split('\0omitted:')))
          if (id !== undefined) omitted.push({ importer: importer.replaceAll('\\', '/'), id });
      },
    };
    await bundle(['typeorm', 'socket.io', 'socket.io-client'], [omitUnusedImports, recorder]);
    const stale = UNUSED_IMPORTS.filter(
      (patch) => !omitted.some(({ importer, id }) => importer.endsWith(patch.importer) && patch.id.test(id)),
    );
    expect(stale).toEqual([]);
  });

  it('keep engine.io from reading the global WebSocket', async () => {
    const readsIt = async (plugins: Plugin[]): Promise<boolean> =>
      /global\w*\.WebSocket\b/.test((await bundle(['socket.io-client'], plugins))[0].code);
    expect([await readsIt([]), await readsIt([omitGlobalWebSocket])]).toEqual([true, false]);
  });

  it('keep Nest from reading the classes of fetch until it redacts', async () => {
    const input = ['node_modules/@nestjs/common/services/utils/redact.util.js'];
    const whenRead = async (plugins: Plugin[]): Promise<string> => {
      const script = `let when = 'load';
        Object.defineProperty(globalThis, 'Headers', { get: () => (console.log(when), Map) });
        const { createRedactor } = await import(process.argv[1]);
        when = 'use';
        createRedactor(['a'])(new URLSearchParams('a=b'));`;
      const url = `data:text/javascript,${encodeURIComponent((await bundle(input, plugins))[0].code)}`;
      return execFileSync(process.execPath, ['--input-type=module', '--eval', script, url], { encoding: 'utf8' });
    };
    expect([await whenRead([]), await whenRead([deferFetchClasses])]).toEqual([
      'load\n',
      expect.stringMatching(/^(use\n)+$/),
    ]);
  });
});

it('sets only flags of V8 that Node has', () => {
  const listed = execFileSync(process.execPath, ['--v8-options'], { encoding: 'utf8' });
  const flags = readSource('apps/server/src/heap-growth.ts').match(/(?<=setFlag\(')[\w-]+/g);
  expect(flags?.filter((flag) => !listed.includes(`  --${flag} (`))).toEqual([]);
});
