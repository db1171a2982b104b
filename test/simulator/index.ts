export { type PlanOptions } from './plan.js';
export { simulate } from './simulation.js';
export { reportOf } from './report.js';
