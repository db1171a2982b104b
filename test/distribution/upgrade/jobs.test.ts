import { PREVIOUS_RELEASE } from './released-build.js';
import { testJobs } from './jobs-cases.js';

await testJobs([PREVIOUS_RELEASE]);
