// Generates the SDK reference from the entry points in apps/sdk/package.json, with TypeDoc.
// With --check it writes nothing, and exits with 1 if the pages in the repository differ.
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Application, Converter, ReflectionKind } from 'typedoc';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const FOLDER = 'docs/reference/sdk';
const NOTICE = '<!-- Generated from the doc comments by `npm run docs:sdk`. Do not edit. -->';

const manifest = JSON.parse(readFileSync(join(ROOT, 'apps/sdk/package.json'), 'utf8'));
const entries = Object.entries(manifest.exports).map(([subpath, source]) => ({
  name: subpath === '.' ? 'client' : basename(subpath),
  specifier: manifest.name + subpath.slice(1),
  source: join(ROOT, 'apps/sdk', source),
}));

const scratch = mkdtempSync(join(tmpdir(), 'latchkey-reference-'));
try {
  await generate(scratch);
  for (const entry of entries) publish(entry, readFileSync(join(scratch, 'out', `${entry.name}.md`), 'utf8'));
  const extra = readdirSync(join(ROOT, FOLDER)).filter((file) => !entries.some(({ name }) => file === `${name}.md`));
  if (extra.length > 0) throw new Error(`${FOLDER} has pages without an entry point; delete ${extra.join(', ')}`);
} finally {
  rmSync(scratch, { recursive: true, force: true });
}

/**
 * @param {string} folder gets a page for each entry point in `out`
 * @returns {Promise<void>}
 */
async function generate(folder) {
  const sources = entries.map(({ source }) => source);
  const tsconfig = join(folder, 'tsconfig.json');
  const compilerOptions = { typeRoots: [join(ROOT, 'node_modules/@types')] };
  writeFileSync(
    tsconfig,
    JSON.stringify({ extends: join(ROOT, 'tsconfig.json'), compilerOptions, files: sources, include: [] }),
  );
  const app = await Application.bootstrapWithPlugins({
    plugin: [fileURLToPath(import.meta.resolve('typedoc-plugin-markdown'))],
    entryPoints: sources.map((source) => source.replaceAll('\\', '/')),
    tsconfig,
    out: join(folder, 'out'),
    router: 'module',
    readme: 'none',
    logLevel: 'Warn',
    groupOrder: ['Functions', 'Classes', 'Interfaces', 'Type Aliases', 'Variables', 'Properties', '*'],
    sort: ['alphabetical'],
    sortEntryPoints: false,
    skipErrorChecking: true,
    disableSources: true,
    excludeExternals: true,
    excludeInternal: true,
    excludeProtected: true,
    hidePageHeader: true,
    hideBreadcrumbs: true,
    hidePageTitle: true,
    expandObjects: true,
    expandParameters: true,
    parametersFormat: 'table',
    propertiesFormat: 'table',
    classPropertiesFormat: 'table',
    interfacePropertiesFormat: 'table',
    typeAliasPropertiesFormat: 'table',
    typeDeclarationFormat: 'table',
    tableColumnSettings: { hideDefaults: true, hideInherited: true, hideModifiers: true, hideOverrides: true },
  });
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => prune(project));
  const project = await app.convert();
  if (project === undefined) throw new Error('TypeDoc could not read the SDK');
  await app.generateOutputs(project);
}

/**
 * Names the modules, and removes constructors, which are internal, and members that the base class lists.
 * @param {import('typedoc').ProjectReflection} project
 */
function prune(project) {
  project.children.forEach((module, index) => (module.name = entries[index].name));
  for (const member of project.getReflectionsByKind(ReflectionKind.ClassMember)) {
    const isErrorName = member.name === 'name' && member.parent.name.endsWith('Error');
    const isRepeated = member.inheritedFrom !== undefined && member.parent.kindOf(ReflectionKind.Class);
    if (member.kindOf(ReflectionKind.Constructor) || isRepeated || isErrorName) project.removeReflection(member);
  }
}

/**
 * @param {{ name: string, specifier: string }} entry
 * @param {string} markdown
 */
function publish({ name, specifier }, markdown) {
  const text = `# ${specifier}\n\n${NOTICE}\n\n${withOwnAnchors(compact(markdown))}`;
  const path = join(ROOT, FOLDER, `${name}.md`);
  if (!process.argv.includes('--check')) {
    mkdirSync(join(ROOT, FOLDER), { recursive: true });
    writeFileSync(path, text);
  } else if (!existsSync(path) || readFileSync(path, 'utf8') !== text) {
    console.error(`${FOLDER}/${name}.md is out of date: run \`npm run docs:sdk\``);
    process.exitCode = 1;
  }
}

/**
 * Removes the sections that repeat a signature, and the headings that only group members.
 * @param {string} markdown
 * @returns {string}
 */
function compact(markdown) {
  return markdown
    .replace(
      /^#+ (Returns|Implements|Implementation of|Overrides|Type Parameters)\n\n.*?(?=^#|^\*\*\*$|(?![^]))/gms,
      '',
    )
    .replace(/^#+ Parameters\n\n\| Parameter \| Type \|\n(\|.*\n)+\n/gm, '')
    .replace(
      /^(\*\*\*|#{4,} (Methods|Properties|Accessors|Parameters|Type Declaration|Union Members|\w+ Signature))\n\n/gm,
      '',
    )
    .replace(/^#+ Throws\n\n/gm, '**Throws** ')
    .replace(
      /^#+ (Extends|Extended by)\n\n((- .*\n)+)/gm,
      (_, title, list) => `${title} ${list.match(/(?<=^- ).*/gm).join(', ')}.\n`,
    )
    .replace(/^#+ Type Literal\n\n/gm, '- ')
    .replace(/^## Type Aliases\n.*/ms, withoutUndescribedFields)
    .replace(/^##### /gm, '#### ')
    .replace(/<a id="[^"]*"><\/a> /g, '')
    .replace(/ \(FAILURE-MODES [^)]*\)/g, '')
    .replaceAll('__namedParameters', 'options');
}

/**
 * TypeDoc also numbers an anchor that it shares with something other than a heading, and Markdown then has no such anchor.
 * @param {string} markdown
 * @returns {string}
 */
function withOwnAnchors(markdown) {
  const anchors = markdown.match(/(?<=^#+ ).*/gm).map((heading) => heading.toLowerCase().replace(/\W/g, ''));
  return markdown.replace(/\(#(\w+)-\d+\)/g, (link, anchor) =>
    anchors.filter((each) => each === anchor).length === 1 ? `(#${anchor})` : link,
  );
}

/**
 * The declaration of a type alias already shows its fields, so its table keeps only those with a description.
 * @param {string} markdown
 * @returns {string}
 */
function withoutUndescribedFields(markdown) {
  return markdown.replace(/^\| \w+ \| Type \|\n(\|.*\n)+\n?/gm, '').replace(/^\|.* \| - \|\n/gm, '');
}
