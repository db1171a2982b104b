// @module-tag posix
import { CURRENT_BUILD } from './program-builds.js';
import { testPrograms } from './programs-of-0-4-cases.js';

testPrograms(CURRENT_BUILD);
