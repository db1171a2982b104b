import { readFileSync } from 'node:fs';
import { Instrumenter } from '@stryker-mutator/instrumenter';

const SILENT = { debug: () => undefined, info: () => undefined, isDebugEnabled: () => false };
const MAX_QUOTED_CHARACTERS = 70;

/** @typedef {{ id: string, file: string, line: number, name: string }} GeneratedMutant */

/**
 * Gives each file a switch for each of its mutants. A mutant's name has no position, so that it outlasts changes elsewhere in its file.
 * @param {string[]} paths
 * @returns {Promise<{ sources: Record<string, string>, mutants: GeneratedMutant[] }>}
 */
export async function instrument(paths) {
  const texts = new Map(paths.map((path) => [path, readFileSync(path, 'utf8')]));
  const { files, mutants } = await new Instrumenter(SILENT).instrument(
    Array.from(texts, ([name, content]) => ({ name, content, mutate: true })),
    // Strings are messages, or tags that the type checker guards. NestJS decorates parameters, which only legacy decorators can.
    { plugins: null, excludedMutations: ['StringLiteral'], ignorers: [], legacyDecorators: true },
  );
  const counts = new Map();
  const named = ({ id, fileName: file, location, replacement }) => {
    const change = `${quoted(textAt(texts.get(file), location))} → ${quoted(replacement)}`;
    const count = (counts.get(file + change) ?? 0) + 1;
    counts.set(file + change, count);
    return { id, file, line: location.start.line + 1, name: count === 1 ? change : `${change} (${count})` };
  };
  return {
    sources: Object.fromEntries(files.map(({ name, content }) => [name, content])),
    mutants: mutants.filter(({ status }) => status !== 'Ignored').map(named),
  };
}

function textAt(text, { start, end }) {
  const lines = text.split('\n').slice(start.line, end.line + 1);
  lines.push(lines.pop().slice(0, end.column));
  return lines.join('\n').slice(start.column);
}

function quoted(code) {
  const line = code.replaceAll(/\s+/g, ' ');
  return line.length > MAX_QUOTED_CHARACTERS ? `${line.slice(0, MAX_QUOTED_CHARACTERS)}…` : line;
}
