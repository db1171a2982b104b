// Lets Node import the TypeScript sources of this repository: aliases are those of tsconfig.json, and `.js` names a `.ts` file.
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { transformSync } from 'rolldown/utils';
import { sourceUnderTest } from './mutation/apply-mutant.mjs';

const { paths } = createRequire(import.meta.url)('../tsconfig.json').compilerOptions;
const OPTIONS = { target: 'es2023', tsconfig: false, decorator: { legacy: true }, sourcemap: true };

export async function resolve(specifier, context, nextResolve) {
  const path = paths[specifier]?.[0];
  if (path !== undefined) {
    return { url: new URL(`../${path}`, import.meta.url).href, format: 'module', shortCircuit: true };
  }
  if (specifier.startsWith('.') && specifier.endsWith('.js') && context.parentURL !== undefined) {
    const url = new URL(`${specifier.slice(0, -'.js'.length)}.ts`, context.parentURL);
    if (existsSync(url)) return { url: url.href, format: 'module', shortCircuit: true };
  }
  return nextResolve(specifier, context);
}

export async function load(url, context, nextLoad) {
  if (!url.endsWith('.ts')) return nextLoad(url, context);
  const fileName = fileURLToPath(url);
  const source = sourceUnderTest(fileName, readFileSync(fileName, 'utf8'));
  return { format: 'module', source: await compile(fileName, source), shortCircuit: true };
}

/**
 * @param {string} fileName
 * @param {string} source
 * @returns {Promise<string>} JavaScript with an inline source map
 */
async function compile(fileName, source) {
  const { code, map, errors, helpersUsed } = transformSync(fileName, source, OPTIONS);
  if (errors.length > 0) throw errors[0];
  if (Object.keys(helpersUsed).length === 0)
    return `${code}//# sourceMappingURL=data:application/json;base64,${Buffer.from(JSON.stringify(map)).toString('base64')}`;
  // For decorators and `using`, Oxc imports helpers from a package of its own. TypeScript is far slower, but inlines them.
  const { default: ts } = await import('typescript');
  const compilerOptions = { target: 'ES2023', module: 'ESNext', inlineSourceMap: true, experimentalDecorators: true };
  return ts.transpileModule(source, { fileName, compilerOptions }).outputText;
}
