export { enableCompileCache, saveCompileCache } from './compile-cache.js';
