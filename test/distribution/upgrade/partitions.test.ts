import { PREVIOUS_RELEASE } from './released-build.js';
import { testPartitions } from './partitions-cases.js';

testPartitions([PREVIOUS_RELEASE]);
