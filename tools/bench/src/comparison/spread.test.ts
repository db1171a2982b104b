import { describe, expect, it } from 'vitest';
import { spreadOf } from './spread.js';

describe('spread of several runs', () => {
  it('keeps the median, the least and the most, and every value', () => {
    expect(spreadOf([5, 1, 9])).toEqual({ median: 5, min: 1, max: 9, values: [5, 1, 9] });
  });
});
