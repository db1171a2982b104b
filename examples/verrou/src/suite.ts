// Runs verrou's published tests of a store against the cluster in LATCHKEY_ENDPOINTS.
import { assert } from '@japa/assert';
import { configure, run } from '@japa/runner';

configure({ files: ['dist/store-tests.js'], plugins: [assert()], timeout: 30_000 });
await run();
