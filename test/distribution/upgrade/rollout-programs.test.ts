import { CURRENT_BUILD } from './program-builds.js';
import { testPrograms } from './rollout-programs-cases.js';

testPrograms(CURRENT_BUILD, CURRENT_BUILD);
