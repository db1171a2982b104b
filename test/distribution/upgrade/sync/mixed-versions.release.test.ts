import { OLDER_RELEASES } from '../released-build.js';
import { testMixedVersions } from './mixed-versions-cases.js';

testMixedVersions(OLDER_RELEASES);
