import { existsSync, readFileSync } from 'node:fs';
import { createRequire, registerHooks } from 'node:module';
import { fileURLToPath } from 'node:url';
import { transformSync } from 'rolldown/utils';
import { sourceUnderTest } from './mutation/apply-mutant.mjs';

const require = createRequire(import.meta.url);
const OPTIONS = { target: 'node26', tsconfig: false, decorator: { legacy: true }, sourcemap: true };

/**
 * Lets later imports name TypeScript sources: aliases are those of tsconfig.json, and `.js` names a `.ts` file.
 * @param {URL} root the checkout whose libraries the aliases name
 * @returns {void}
 */
export function registerTypeScript(root = new URL('..', import.meta.url)) {
  const { paths } = JSON.parse(readFileSync(new URL('tsconfig.json', root), 'utf8')).compilerOptions;
  registerHooks({
    resolve(specifier, context, nextResolve) {
      const path = paths[specifier]?.[0];
      const url = path === undefined ? sourceOf(specifier, context.parentURL) : new URL(path, root);
      return url === null ? nextResolve(specifier, context) : { url: url.href, format: 'module', shortCircuit: true };
    },
    load(url, context, nextLoad) {
      if (!url.endsWith('.ts')) return nextLoad(url, context);
      const fileName = fileURLToPath(url);
      const source = sourceUnderTest(fileName, readFileSync(fileName, 'utf8'));
      return { format: 'module', source: compile(fileName, source), shortCircuit: true };
    },
  });
}

/**
 * @param {string} specifier
 * @param {string | undefined} parentUrl
 * @returns {URL | null}
 */
function sourceOf(specifier, parentUrl) {
  // A package may ship its sources beside its code.
  if (!/^\..*\.js$/.test(specifier) || parentUrl === undefined || parentUrl.includes('/node_modules/')) return null;
  const url = new URL(specifier.replace(/\.js$/, '.ts'), parentUrl);
  return existsSync(url) ? url : null;
}

/**
 * @param {string} fileName
 * @param {string} source
 * @returns {string} JavaScript with an inline source map
 */
function compile(fileName, source) {
  const { code, map, errors, helpersUsed } = transformSync(fileName, source, OPTIONS);
  if (errors.length > 0) throw errors[0];
  if (Object.keys(helpersUsed).length === 0)
    return `${code}//# sourceMappingURL=data:application/json;base64,${Buffer.from(JSON.stringify(map)).toString('base64')}`;
  // For decorators, Oxc imports helpers from a package of its own. TypeScript is far slower, but inlines them.
  const compilerOptions = { target: 'ES2025', module: 'ESNext', inlineSourceMap: true, experimentalDecorators: true };
  return require('typescript').transpileModule(source, { fileName, compilerOptions }).outputText;
}
