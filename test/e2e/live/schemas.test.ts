import { expect, it } from 'vitest';
import { Fleet } from './fleet.js';

const POSITIVE = { type: 'integer', minimum: 1 };
const VIOLATION = { code: 'SCHEMA_VIOLATION' };

it('a schema holds for the fields of an object above its prefix, whichever comes first', async () => {
  const fleet = await Fleet.start();
  const setSchema = (): Promise<unknown> => fleet.finish(fleet.config.setSchema('rates/', POSITIVE));
  await fleet.set({ max: 0 }, 'rates');
  await expect(setSchema()).rejects.toThrow('rates at /max must be >= 1');
  await fleet.set({ max: 1, http: { rate: 2 } }, 'rates');
  await setSchema();
  await expect(fleet.set({ max: 0 }, 'rates')).rejects.toMatchObject(VIOLATION);
  await expect(fleet.finish(fleet.config.set('rates', { max: 0 }, { secret: true }))).rejects.toMatchObject(VIOLATION);
});

it('a schema is not set while a roll-out may store an object that breaks it', async () => {
  const fleet = await Fleet.start();
  await fleet.add();
  await fleet.finish(fleet.config.rollout([{ key: 'limits', value: { min: 0 } }], { stages: [1], bakeMs: 3_600_000 }));
  await expect(fleet.finish(fleet.config.setSchema('limits/', POSITIVE))).rejects.toMatchObject(VIOLATION);
});

it('a format is checked', async () => {
  const fleet = await Fleet.start();
  await fleet.finish(fleet.config.setSchema('url', { type: 'string', format: 'uri' }));
  await fleet.set('https://shop.example', 'url');
  await expect(fleet.set('not a uri', 'url')).rejects.toThrow('must match format "uri"');
});
