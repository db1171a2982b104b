import { CURRENT, testPrograms } from './nest-programs-cases.js';

testPrograms(CURRENT, CURRENT);
