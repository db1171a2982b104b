import { useSyncExternalStore } from 'react';

/** `name` is the selected lock, election, setting, namespace or session; empty for none. */
type Route = { readonly page: string; readonly name: string; readonly options: URLSearchParams };
type Options = Readonly<Record<string, string>>;

/** Routes live in the fragment, so the page needs no knowledge of a proxy's path prefix. */
export const hrefOf = (page: string, name = '', options: Options = {}): string =>
  `#/${page}${name === '' ? '' : `?${new URLSearchParams({ name, ...options }).toString()}`}`;

export function navigate(page: string, name = '', options: Options = {}): void {
  location.hash = hrefOf(page, name, options);
}

export function useRoute(): Route {
  const [page = '', query] = useSyncExternalStore(subscribe, () => location.hash)
    .slice('#/'.length)
    .split('?');
  const options = new URLSearchParams(query);
  // Links to the former Workbench page have the same parameters.
  return { page: page === 'workbench' ? 'config' : page, name: options.get('name') ?? '', options };
}

function subscribe(onChange: () => void): () => void {
  addEventListener('hashchange', onChange);
  return () => removeEventListener('hashchange', onChange);
}
