import { expect, it } from 'vitest';
import { isSyncComment } from '@latchkey/state-machine';
import { syncComment } from './comments.js';

it.each([syncComment('orders.yaml'), syncComment('a [b].flagd.JSON', 'two\nlines')])(
  'recognises the comment of a sync: %j',
  (comment) => expect(isSyncComment(comment)).toBe(true),
);

it.each(['[sync 4f2a1c] deploy', '[sync v1.2]', '[sync with staging'])(
  "leaves a person's comment alone: %j",
  (comment) => expect(isSyncComment(comment)).toBe(false),
);
