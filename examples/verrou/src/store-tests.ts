import { test } from '@japa/runner';
import { connect } from '@latchkey/sdk';
import { registerStoreTestSuite } from '@verrou/core/test_suite';
import { LatchkeyStore } from './latchkey-store.js';

const latchkey = await connect({
  endpoints: (process.env['LATCHKEY_ENDPOINTS'] ?? 'http://127.0.0.1:7301').split(','),
});

test.group('LatchkeyStore', (group) => {
  group.each.teardown(async () => {
    for (const name of ['foo', 'foo1']) await latchkey.lock(name).forceRelease();
  });
  group.teardown(() => latchkey.close());
  registerStoreTestSuite({ test, createStore: () => new LatchkeyStore(latchkey) });
});
