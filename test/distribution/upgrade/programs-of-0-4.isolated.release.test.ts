// @module-tag posix
import { RELEASE_0_4 } from './released-build.js';
import { buildOf } from './program-builds.js';
import { testPrograms } from './programs-of-0-4-cases.js';

testPrograms(await buildOf(RELEASE_0_4));
