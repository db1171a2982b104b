import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { readSource } from '../../repo/rules/source-files.js';

// Compose passes nothing on by itself, so a token in `.env` would otherwise leave the nodes open.
it('gives each node the variables that the file tells its reader to set', () => {
  const text = readSource('docker-compose.yml');
  const advised = text.match(/(?<=#.*\bset\b.*)LATCHKEY_\w+/gi) ?? [];
  expect(advised).toContain('LATCHKEY_BOOTSTRAP_TOKEN');
  const { services } = parse(text, { merge: true });
  for (const node of ['n1', 'n2', 'n3'])
    for (const name of advised) expect(JSON.stringify(services[node].environment)).toContain(`\${${name}:-`);
});
