export { compileSchema, overBudget, type SchemaProblem, type SchemaValidator } from './compile-schema.js';
export { SchemaError } from './metered-schema.js';
export { WorkBudget } from './work-budget.js';
export { objectStance, strongestStance, type ObjectStance } from './object-stance.js';
export { settingValidator, type SettingPlace, type SettingValidator } from './setting-validator.js';
