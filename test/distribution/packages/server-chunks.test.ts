import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { builtFile } from '../../support/launcher/built-file.js';
import { Program } from '../../support/launcher/program.js';

// Rollup does so when it bundles an application that embeds a node into one file.
it("can evaluate all of the server's chunks at once, even those that a node never loads", async () => {
  const folder = join(dirname(builtFile('server/bundle/main.js')), 'chunks');
  const imports = readdirSync(folder)
    .filter((file) => file.endsWith('.js'))
    .map((file) => `import '${pathToFileURL(join(folder, file)).href}';`);
  expect(imports.length).toBeGreaterThan(10);
  const { code, stderr } = await Program.node(['--input-type=module', '--eval', imports.join('\n')]).ended;
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
});
