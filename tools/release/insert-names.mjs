// Puts the names of a release into the pages, the chart and the deployment files of the working directory.
// docs/internals/writing-docs.md describes the markers.
import { packagedPages, rewrite } from './files.mjs';
import { readNames } from './names.mjs';

const ALTERNATIVES = /^<!-- checkout -->\n(?:(?!^<!-- checkout -->$).)*?^<!-- release\n(.*?)^-->\n/gms;
const MARKER = /^<!-- (checkout|release)\b/m;
/** With the release's own version, a command that only changes a value would also upgrade an older cluster. */
const INSTALLED_VERSION = '"${INSTALLED_VERSION:?see helm list}"';
const CHART_FOLDER = 'deploy/helm/latchkey';

const names = readNames();
const chart = `oci://${names.CHARTS}/latchkey`;
const values = {
  ...names,
  CHART: chart,
  // With the version, an install fails while npm has only an earlier one, such as the empty 0.0.0.
  INSTALL: `latchkey@npm:${names.NPM_PACKAGE}@${names.VERSION}`,
  INSTALL_SDK: `@latchkey/sdk@npm:${names.NPM_SDK_PACKAGE}@${names.VERSION}`,
};

for (const path of packagedPages()) rewrite(path, (text) => releasedPage(path, text));
for (const file of ['compose.yaml', 'kubernetes.yaml'])
  replaceIn(`deploy/one-postgres/${file}`, /localhost\/latchkey(?=:)/g, names.IMAGE);
replaceIn('deploy/one-postgres/kubernetes.yaml', /Set `image`, and create/, 'Create');
replaceIn(`${CHART_FOLDER}/values.yaml`, /^ {2}# Required: .*\n {2}repository: ''$/m, `  repository: ${names.IMAGE}`);
replaceIn(`${CHART_FOLDER}/values.yaml`, /^# See .*/, `# See ${names.SITE_URL}/operate/kubernetes.html`);
rewrite(
  `${CHART_FOLDER}/Chart.yaml`,
  (text) => `${text}home: ${names.SITE_URL}/\nsources: [${names.REPOSITORY_URL}]\n`,
);

/**
 * @param {string} path
 * @param {string} text
 * @returns {string}
 */
function releasedPage(path, text) {
  const fill = (_, name) => values[name] ?? fail(`${path}: %${name}% is no name of a release`);
  const released = text
    .replace(ALTERNATIVES, (_, alternative) => alternative.replace(/%([A-Z_]+)%/g, fill))
    .replace(/^(helm \w+ latchkey) deploy\/helm\/latchkey/gm, `$1 ${chart} --version ${INSTALLED_VERSION}`);
  return MARKER.test(released) ? fail(`${path}: a marker "checkout" or "release" lacks its partner`) : released;
}

/**
 * @param {string} path
 * @param {RegExp} pattern
 * @param {string} replacement
 * @returns {void}
 */
function replaceIn(path, pattern, replacement) {
  rewrite(path, (text) =>
    text.match(pattern) ? text.replace(pattern, replacement) : fail(`${path} lacks ${pattern}`),
  );
}

/**
 * @param {string} message
 * @returns {never}
 */
function fail(message) {
  throw new Error(message);
}
