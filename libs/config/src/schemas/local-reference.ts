/** Gives a relative `$id` something to be resolved against. It is never fetched. */
const NO_BASE = 'latchkey://schema/';

export const pointerBelow = (pointer: string, name: string): string =>
  `${pointer}/${name.replaceAll('~', '~0').replaceAll('/', '~1')}`;

/** A reference to the schema's own `$id` without that part. Any other is returned unchanged. */
export function localReference(reference: string, rootId: unknown): string {
  if (reference.startsWith('#')) return reference;
  const [address = '', ...fragment] = reference.split('#');
  const id = typeof rootId === 'string' ? rootId.replace(/#.*/s, '') : '';
  return address === '' || address === id || resolvesTo(address, id) ? `#${fragment.join('#')}` : reference;
}

function resolvesTo(address: string, id: string): boolean {
  if (!URL.canParse(id, NO_BASE)) return false;
  const base = new URL(id, NO_BASE).href;
  return URL.canParse(address, base) && new URL(address, base).href === base;
}

/** The JSON Pointer or anchor that a local reference names. Decoded segment by segment, as Ajv resolves it. */
export function targetOf(reference: string): string {
  if (reference === '#/') return '#';
  try {
    return reference
      .split('/')
      .map((segment) => decodeURIComponent(segment).replaceAll('/', '~1'))
      .join('/');
  } catch {
    return reference;
  }
}
