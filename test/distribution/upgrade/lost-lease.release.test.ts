import { OLDER_RELEASES } from './released-build.js';
import { testLostLease } from './lost-lease-cases.js';

testLostLease(OLDER_RELEASES);
