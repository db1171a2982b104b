export { cutToBytes } from './cut-to-bytes.js';
export { decodeText, NotText } from './decode-text.js';
export { formatDuration, parseDuration } from './duration.js';
export { codeOf, messageOf, SEE_ENDPOINTS, withEndpoints } from './error-text.js';
export { instanceText } from './instance-text.js';
