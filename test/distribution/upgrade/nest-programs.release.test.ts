import { RELEASE_0_2, RELEASE_0_6 } from './released-build.js';
import { nestBuildOf, testPrograms } from './nest-programs-cases.js';

testPrograms(await nestBuildOf(RELEASE_0_2), await nestBuildOf(RELEASE_0_6));
