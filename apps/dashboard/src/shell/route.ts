import { useSyncExternalStore } from 'react';

/** `name` is the selected lock, election, setting or session; empty for none. */
type Route = { readonly page: string; readonly name: string };

/** Routes live in the fragment, so the page needs no knowledge of a proxy's path prefix. */
export const hrefOf = (page: string, name = ''): string =>
  `#/${page}${name === '' ? '' : `?${new URLSearchParams({ name }).toString()}`}`;

export function navigate(page: string, name = ''): void {
  location.hash = hrefOf(page, name);
}

export function useRoute(): Route {
  const [page = '', query] = useSyncExternalStore(subscribe, () => location.hash)
    .slice('#/'.length)
    .split('?');
  return { page, name: new URLSearchParams(query).get('name') ?? '' };
}

function subscribe(onChange: () => void): () => void {
  addEventListener('hashchange', onChange);
  return () => removeEventListener('hashchange', onChange);
}
