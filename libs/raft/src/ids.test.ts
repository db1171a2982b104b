import { describe, expect, it } from 'vitest';
import { logIndex, nodeId } from './ids.js';
import { InvariantViolation } from './invariant.js';

describe('ids', () => {
  it.each(['', 'n 1', ' n1', 'n1 ', 'n'.repeat(65)])('refuse %j as a node id', (text) => {
    expect(() => nodeId(text)).toThrow(InvariantViolation);
  });

  it.each([-1, 0.5, NaN, 2 ** 53])('refuse %d as a number', (value) => {
    expect(() => logIndex(value)).toThrow(InvariantViolation);
  });
});
