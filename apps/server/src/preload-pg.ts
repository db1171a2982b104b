/**
 * `pg` asks `navigator` whether it runs on Cloudflare. Node 20 has none, so `pg` would create a `Response` instead, and that loads all of
 * Undici. Only a node with a process of its own may call this.
 */
export async function preloadPg(): Promise<void> {
  if ('navigator' in globalThis) return;
  Reflect.set(globalThis, 'navigator', { userAgent: 'Node.js' });
  await import('pg').finally(() => Reflect.deleteProperty(globalThis, 'navigator'));
}
