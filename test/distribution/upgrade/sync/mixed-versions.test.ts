import { PREVIOUS_RELEASE } from '../released-build.js';
import { testMixedVersions } from './mixed-versions-cases.js';

testMixedVersions([PREVIOUS_RELEASE]);
