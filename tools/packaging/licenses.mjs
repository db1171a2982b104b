import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const PACKAGE_FOLDER = /^.*[\\/]node_modules[\\/](@[^\\/]+[\\/])?[^\\/]+/;
const LICENSE_FILE = /^(licen[cs]e|copying|notice)/i;

/**
 * Writes the name, version and license of every package that a bundle redistributes.
 * @param {readonly string[]} files the bundled files
 * @param {string} outDir
 * @returns {void}
 */
export function writeLicenses(files, outDir) {
  const folders = new Set(files.flatMap((file) => PACKAGE_FOLDER.exec(file)?.[0] ?? []));
  const notices = [...folders].map((folder) => {
    const read = (file) => readFileSync(join(folder, file), 'utf8').trim();
    const { name, version, license = 'see below' } = JSON.parse(read('package.json'));
    const texts = readdirSync(folder, { withFileTypes: true })
      .filter((entry) => entry.isFile() && LICENSE_FILE.test(entry.name))
      .map((entry) => read(entry.name));
    return [`=== ${name} ${version} (${license}) ===`, ...texts].join('\n\n');
  });
  writeFileSync(join(outDir, 'THIRD-PARTY-LICENSES.txt'), `${[...new Set(notices)].toSorted().join('\n\n')}\n`);
}
