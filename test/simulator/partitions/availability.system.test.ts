import { testAvailability } from './test-support/availability-cases.js';

// Three replicas with seven partitions.
testAvailability([3]);
