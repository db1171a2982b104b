import { expect, it, vi } from 'vitest';
import { warnOnce } from './option-warnings.js';

it('limits the warnings of one code, and still emits those of another', () => {
  const emit = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  for (let count = 0; count < 150; count += 1) warnOnce('LATCHKEY_FOREIGN_ENDPOINT', `endpoint ${count}`);
  expect(emit).toHaveBeenCalledTimes(100);

  warnOnce('LATCHKEY_LISTENER_FAILED', 'a listener failed');
  warnOnce('LATCHKEY_LISTENER_FAILED', 'a listener failed');
  expect(emit).toHaveBeenCalledTimes(101);
});
