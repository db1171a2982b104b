// The public entry point `latchkey/server` (docs/reference/plugins.md).
export { LatchkeyNode, type LatchkeyServerOptions } from '../embedding/latchkey-node.js';
export { LatchkeyServerModule } from '../embedding/latchkey-server.module.js';
