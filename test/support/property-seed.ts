import { configureGlobal } from 'fast-check';
import { environmentNumber } from './environment-number.js';

// Runs before every test file. Without a seed, fast-check picks a new one in each run.
configureGlobal({ seed: environmentNumber('PROPERTY_SEED', 1) });
