import { OLDER_RELEASES } from './released-build.js';
import { testJobs } from './jobs-cases.js';

await testJobs(OLDER_RELEASES);
