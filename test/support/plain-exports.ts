import type { Plugin } from 'vitest/config';

/** In an import cycle, a re-exported name may have no value yet. The last loop makes V8 give the object fast properties. */
const EPILOGUE = `
for (const [name, value] of Object.entries(__vite_ssr_exports__))
  if (value !== undefined) Object.defineProperty(__vite_ssr_exports__, name, { value, writable: true });
for (const name in Object.create(__vite_ssr_exports__));
`;

/**
 * Under Vite, every use of an imported name calls a getter, and one more for each `index.ts` on the way. This replaces the getters
 * with their values once a module has run, unless the module exports a variable.
 */
export const plainExports = (): Plugin => ({
  name: 'latchkey-plain-exports',
  enforce: 'post',
  transform: (code, id) =>
    id.endsWith('.ts') && !/^export let /m.test(code) ? { code: code + EPILOGUE, map: null } : null,
});
