import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { timeText } from './cron/schedules.js';
import { parseFireTime } from './job-texts.js';

it('reads back every time that is printed', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 0, max: 2 ** 32 }), fc.constantFrom(0, 1, 120, 999), (seconds, ms) => {
      expect(parseFireTime(timeText(seconds * 1_000 + ms)).getTime()).toBe(seconds * 1_000 + ms);
    }),
  );
});

it.each(['2024-03-01T00:30+01:00', '2024-02-29 23:30:00.000000+00', '2024-02-29 18:00:00 -0530', '2024-02-29t23:30z'])(
  'applies the offset of %s',
  (text) => expect(parseFireTime(text).toISOString()).toBe('2024-02-29T23:30:00.000Z'),
);

it.each(['', '1', 'yesterday', '03/01/2025', '2025-03-01', '2025-03-01T03:00:00', '2025-03-01T03:00:00.0001Z'])(
  'refuses the ambiguous time "%s"',
  (text) => expect(() => parseFireTime(text)).toThrow('must have a date, a time and an offset'),
);

it.each(['2025-02-29T03:00Z', '2025-13-01T03:00Z', '2025-03-01T24:00Z', '2025-03-01T03:60Z', '2025-03-01T03:00+25:00'])(
  'refuses the impossible time %s',
  (text) => expect(() => parseFireTime(text)).toThrow('does not exist'),
);
