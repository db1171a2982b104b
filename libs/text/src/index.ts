export { decodeText, NotText } from './decode-text.js';
