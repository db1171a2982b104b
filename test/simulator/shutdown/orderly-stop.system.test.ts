import { testOrderlyStop } from './test-support/orderly-stop-cases.js';

testOrderlyStop([1]);
