import { isLastOfItsFormats } from '../releases.js';
import { testStoredData } from './stored-data-cases.js';

testStoredData((fixtures) => isLastOfItsFormats(fixtures));
