import type { Login } from '@latchkey/contracts';
import { request, storeToken } from '../api/request.js';

const PAGE_URL = location.origin + location.pathname;
/** The route that the reader asked for, which the issuer's redirect would lose. */
const ROUTE_ITEM = `latchkey-route:${location.pathname}`;

const post = <Result>(step: string, pageUrl: string): Promise<Result> =>
  request(`auth/login/${step}`, { method: 'POST', body: JSON.stringify({ pageUrl }) });

/** Leaves for the issuer, which sends the browser back to this page. */
export async function beginSignIn(): Promise<void> {
  const { url } = await post<{ url: string }>('begin', PAGE_URL);
  if (!/^https?:/.test(url)) throw new Error("The issuer's address is not a web page.");
  sessionStorage.setItem(ROUTE_ITEM, location.hash);
  location.assign(url);
}

/** Stores the token if the browser has come back from the issuer. Resolves to the reason if that failed. */
export async function finishSignIn(): Promise<string | null> {
  const { search } = location;
  const route = sessionStorage.getItem(ROUTE_ITEM);
  if (route === null || !new URLSearchParams(search).has('state')) return null;
  sessionStorage.removeItem(ROUTE_ITEM);
  history.replaceState(null, '', PAGE_URL + route);
  try {
    storeToken((await post<Login>('finish', PAGE_URL + search)).token);
    return null;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
