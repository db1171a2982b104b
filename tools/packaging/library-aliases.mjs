import { join } from 'node:path';
import { ROOT } from '../build-cache.mjs';

/** The main file of jsonc-parser is UMD, whose `require` calls a bundler cannot follow. */
export const LIBRARY_ALIASES = { 'jsonc-parser': 'jsonc-parser/lib/esm/main.js' };

/** Node would take their CommonJS builds, from which a bundler cannot drop what is unused. */
export const MODULE_BUILDS = {
  'class-validator': join(ROOT, 'node_modules/class-validator/esm2015/index.js'),
  'rxjs/operators': join(ROOT, 'node_modules/rxjs/dist/esm/operators/index.js'),
  rxjs: join(ROOT, 'node_modules/rxjs/dist/esm/index.js'),
};
