// The names under which a release is published. They are settings without defaults, because `latchkey` on npm is another project.
import { readFileSync } from 'node:fs';

const NPM_NAME = [/^(@[a-z0-9][a-z0-9._-]*\/)?[a-z0-9][a-z0-9._-]*$/, 'an npm name that you own'];
const OCI_NAME = [/^[a-z0-9.:-]+(\/[a-z0-9._-]+)+$/, 'a name in a container registry, in lower case and without a tag'];
const ADDRESS = [/^https?:\/\/[\w.:-]+(\/[\w.~-]+)*$/, 'an address without a slash at its end'];
const FORMS = {
  NPM_PACKAGE: NPM_NAME,
  NPM_SDK_PACKAGE: NPM_NAME,
  IMAGE: OCI_NAME,
  CHARTS: OCI_NAME,
  REPOSITORY_URL: ADDRESS,
  SITE_URL: ADDRESS,
};

/**
 * Reads the names from the environment, and the version from the working directory. Exits if one is wrong.
 * @returns {Record<keyof typeof FORMS | 'VERSION', string>}
 */
export function readNames() {
  const names = Object.fromEntries(Object.keys(FORMS).map((name) => [name, process.env[name] ?? '']));
  const problems = Object.entries(FORMS)
    .filter(([name, [form]]) => !form.test(names[name]))
    .map(([name, [, meaning]]) => `Set ${name} to ${meaning}; it is '${names[name]}'.`);
  if (problems.length === 0 && names.NPM_PACKAGE === names.NPM_SDK_PACKAGE)
    problems.push('NPM_PACKAGE and NPM_SDK_PACKAGE must differ.');
  if (problems.length > 0) {
    console.error(problems.join('\n'));
    process.exit(1);
  }
  return { ...names, VERSION: JSON.parse(readFileSync('package.json', 'utf8')).version };
}
