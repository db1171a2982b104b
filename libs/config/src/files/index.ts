export { ConfigFileError } from './config-file-error.js';
export { formatOfFileName, readConfigFile, readJsonFile, writeConfigFile, type ConfigFile } from './config-file.js';
export { nest, SECRET_PLACEHOLDER } from './settings-tree.js';
export type { NamespaceSchemas } from './whole-values.js';
export { SECRETS_MARK, withSecretMarks } from './secret-marks.js';
