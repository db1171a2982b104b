// Results of released builds, which never change. The gate reads them here instead of building and running each release.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { gunzipSync, gzipSync } from 'node:zlib';

const fileOf = (name: string): URL => new URL(`records/${name}`, import.meta.url);

export function readRecord<Content>(name: string): Content {
  if (!existsSync(fileOf(name))) throw new Error(`${name} is not recorded; run npm run record:releases`);
  const bytes = readFileSync(fileOf(name));
  return JSON.parse((name.endsWith('.gz') ? gunzipSync(bytes) : bytes).toString()) as Content;
}

/** Writes one line for each entry. */
export function writeRecord(name: string, content: object): void {
  const lines = Object.entries(content).map(([key, value]) => `  ${JSON.stringify(key)}: ${JSON.stringify(value)}`);
  const text = `{\n${lines.join(',\n')}\n}\n`;
  writeFileSync(fileOf(name), name.endsWith('.gz') ? gzipSync(text, { level: 9 }) : text);
}
