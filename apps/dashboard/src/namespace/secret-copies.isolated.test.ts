import { expect, it, vi } from 'vitest';
import { maskedText, namesOf } from './secret-copies.js';

// The dashboard reads its address on import.
vi.hoisted(() => vi.stubGlobal('location', new URL('http://localhost/ui/')));

it('masks a key or a field that is named like a secret, and nothing else', () => {
  const secrets = namesOf(['db/password']);
  expect(maskedText(secrets, 'db.password', '"hunter2"')).not.toContain('hunter2');
  expect(maskedText(secrets, 'db', '{"password":"hunter2"}')).not.toContain('hunter2');
  expect(maskedText(secrets, 'db/host', '"primary"')).toBe('"primary"');
});
