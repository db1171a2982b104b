import { environmentNumber } from '../../support/environment-number.js';
import { testAvailability } from './test-support/availability-cases.js';

const FIRST_SEED = environmentNumber('PARTITION_FIRST_SEED', 4);

testAvailability(Array.from({ length: environmentNumber('PARTITION_SEEDS', 11) }, (_, index) => FIRST_SEED + index));
