const REQUEST_LIMIT_MS = 10_000;

type ListedProcess = { readonly role: string; readonly liveness: string; readonly addresses: readonly string[] };
type Status = {
  readonly standby: { readonly processes: readonly ListedProcess[]; readonly toleratedProcessFailures: number };
};

/**
 * Which of these processes on one Postgres is active.
 * @throws Error unless all of them are ready, and each of the others could take over
 */
export async function activeUrl(urls: readonly string[]): Promise<string> {
  await Promise.all(urls.map((url) => get(`${url}/readyz`)));
  const { standby } = await get<Status>(`${urls[0]}/v1/status`);
  const active = standby.processes.find(({ role, liveness }) => role === 'active' && liveness === 'live');
  const url = urls.find((each) => active?.addresses.includes(new URL(each).host));
  if (url === undefined || standby.toleratedProcessFailures < urls.length - 1)
    throw new Error(`the processes have not settled: ${JSON.stringify(standby)}`);
  return url;
}

async function get<Body>(url: string): Promise<Body> {
  const response = await fetch(url, { signal: AbortSignal.timeout(REQUEST_LIMIT_MS) });
  if (!response.ok) throw new Error(`${url}: ${response.status} ${await response.text()}`);
  return (await response.json()) as Body;
}
