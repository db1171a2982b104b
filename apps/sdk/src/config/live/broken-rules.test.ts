import { IsIn, Max, MinLength } from 'class-validator';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { safeTextOf, validated, type ConfigValidator } from './validation.js';

const QUOTE = 'hunter2';
class Limits {
  @Max(1_000) max = 1;
  @MinLength(3, { message: QUOTE }) name = 'abc';
  @IsIn(['a', QUOTE]) mode = 'a';
}

it.each<[ConfigValidator<object>, object, string]>([
  [z.object({ max: z.number().max(1_000, QUOTE) }), { max: 5_000 }, 'max: must be at most 1000'],
  [z.object({ max: z.number().positive() }), { max: 0 }, 'max: must be greater than 0'],
  [z.object({ name: z.string().min(3) }), { name: '' }, 'name: must be of length at least 3'],
  [z.object({ max: z.number() }), { max: QUOTE }, 'max: must be of the type number'],
  [z.object({ url: z.url() }), { url: QUOTE }, 'url: must have the format url'],
  [z.object({ mode: z.enum([QUOTE]) }), { mode: 'b' }, 'mode: is not one of the allowed values'],
  [z.object({ max: z.number().refine(() => false, QUOTE) }), { max: 1 }, 'max: fails a check'],
  [z.object({ password: z.string().min(30) }), { password: QUOTE }, 'password: is not valid'],
  [Limits, { max: 5_000 }, 'max: must not be greater than 1000'],
  [Limits, { name: '' }, 'name: fails the rule minLength'],
  [Limits, { mode: 'b' }, 'mode: fails the rule isIn'],
])('says which rule is broken, in words that quote nothing (%#)', async (validator, input, rule) => {
  const error = await validated(validator, input, 'limits', 'password' in input ? ['/password'] : []).catch(
    (thrown) => thrown,
  );
  expect(safeTextOf(error)).toBe(`invalid configuration: limits/${rule}`);
});
