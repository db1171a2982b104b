import { OLDER_RELEASES } from './released-build.js';
import { testPartitions } from './partitions-cases.js';

testPartitions(OLDER_RELEASES);
