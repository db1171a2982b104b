import { expect, it } from 'vitest';
import { Permissions } from './permissions.js';

it.each([
  ['read', 'cron/nightly', true],
  ['write', 'cron/nightly', false],
  ['read', 'once/nightly', false],
] as const)(
  'a grant to %s the tree %s covers the range in which clients read a fire time: %s',
  (permission, name, covers) => {
    const permissions = new Permissions([{ permission, resource: 'key-tree', name }]);
    expect(permissions.covers(permission, { start: name, end: `${name}!` })).toBe(covers);
  },
);
