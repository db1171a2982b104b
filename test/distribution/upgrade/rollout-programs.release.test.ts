import { RELEASE_0_3, RELEASE_0_4 } from './released-build.js';
import { buildOf, CURRENT_BUILD } from './program-builds.js';
import { testExitingScript, testPrograms } from './rollout-programs-cases.js';

testExitingScript([await buildOf(RELEASE_0_3), CURRENT_BUILD]);
testPrograms(await buildOf(RELEASE_0_3), await buildOf(RELEASE_0_4));
