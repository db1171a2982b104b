export { ConfigFileError } from './config-file-error.js';
export {
  formatOfFileName,
  readConfigFile,
  readJsonFile,
  writeConfigFile,
  type ConfigFile,
  type ParsedConfigFile,
} from './config-file.js';
export type { Settings } from './settings-tree.js';
