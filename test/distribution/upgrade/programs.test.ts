import { CURRENT_BUILD } from './program-builds.js';
import { testPrograms } from './programs-cases.js';

testPrograms(CURRENT_BUILD);
