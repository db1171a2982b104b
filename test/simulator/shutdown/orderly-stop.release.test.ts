import { environmentNumber } from '../../support/environment-number.js';
import { testOrderlyStop } from './test-support/orderly-stop-cases.js';

const FIRST_SEED = environmentNumber('SHUTDOWN_FIRST_SEED', 2);

testOrderlyStop(Array.from({ length: environmentNumber('SHUTDOWN_SEEDS', 4) }, (_, index) => FIRST_SEED + index));
