import { it } from 'vitest';
import { expectRecordedOutput, playCliScript } from './cli-script.js';

it('the current CLI prints what the released one did', async () => {
  expectRecordedOutput(await playCliScript({ node: 'current', cli: 'current', instance: 'current' }));
});

it('the released CLI prints the same on a current node', async () => {
  expectRecordedOutput(await playCliScript({ node: 'current', cli: 'released', instance: 'released' }));
});
