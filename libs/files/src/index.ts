export { createFileWhole, syncDirectory, writeBeside, writeFileWhole } from './whole-file.js';
