import { expect, it, vi } from 'vitest';
import { ClusterClock } from '../../../libs/testing/src/cluster-clock.js';
import { Fleet } from './fleet.js';

it('undoes the flip of a switch in a later incident, but not the undo of a colleague', async () => {
  const fleet = await Fleet.start();
  const { config } = fleet;
  const flip = (comment: string) => fleet.finish(config.set('checkout', false, { comment }));
  const undo = () => fleet.finish(config.undo({ comment: 'it is over' }));
  await fleet.finish(config.set('checkout', true));
  await flip('incident 7');
  await undo();
  await expect(undo()).rejects.toThrow('took back an earlier one');
  const twoDaysLaterMs = Date.now() + 48 * 3_600_000;
  using _ = vi.spyOn(ClusterClock.prototype, 'wallTimeMs').mockReturnValue(twoDaysLaterMs);
  await flip('incident 8');
  await undo();
  await expect(undo()).rejects.toThrow('took back an earlier one');
  expect((await fleet.finish(config.get('checkout')))?.value).toBe(true);
});

it('does not bring back a new key that a colleague has deleted, but one of several', async () => {
  const fleet = await Fleet.start();
  const { config } = fleet;
  const deleteAndUndo = async (key: string) => {
    await fleet.finish(config.delete(key, { author: 'bob' }));
    return fleet.finish(config.undo({ author: 'ada' }));
  };
  await fleet.finish(config.set('extra', 1, { author: 'ada' }));
  await expect(deleteAndUndo('extra')).rejects.toThrow('took back an earlier one');
  await fleet.finish(config.import('a: 1\nb: 2', { format: 'yaml' }));
  expect((await deleteAndUndo('a')).changes).toHaveLength(1);
});

it('does not take back a revert that also adds a key, but a change that only adds one', async () => {
  const fleet = await Fleet.start();
  const { config } = fleet;
  const take = (text: string) => fleet.finish(config.import(text, { format: 'yaml', author: 'bob' }));
  const undo = () => fleet.finish(config.undo({ author: 'ada' }));
  for (const text of ['max: 100', 'max: 0', 'max: 100\nmin: 1']) await take(text);
  await expect(undo()).rejects.toThrow('took back an earlier one');
  await take('burst: 2');
  expect((await undo()).changes).toHaveLength(1);
});

it('does not take back a revert that also edits another key, but an edit that only flips one of several', async () => {
  const fleet = await Fleet.start();
  const { config } = fleet;
  const take = (text: string) => fleet.finish(config.import(text, { format: 'yaml', author: 'bob' }));
  const undo = () => fleet.finish(config.undo({ author: 'ada' }));
  for (const text of ['max: 100\nmin: 1', 'max: 0', 'max: 100\nmin: 2']) await take(text);
  await expect(undo()).rejects.toThrow('took back an earlier one');
  for (const text of ['max: 5\nmin: 3', 'max: 100\nmin: 4']) await take(text);
  expect((await undo()).changes).toHaveLength(2);
});
