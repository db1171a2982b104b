export type HttpCall = {
  readonly path: string;
  readonly method?: string;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
};
export type HttpAnswer = { readonly status: number; readonly body: Record<string, unknown> };
export type RecordedCall = HttpCall & { readonly answer: HttpAnswer };

/** Measured from the time of the request or of the node's start, so only their type can be compared. */
const ELAPSED_TIME_FIELDS: ReadonlySet<string> = new Set([
  'remainingMs',
  'sinceMs',
  'waitedMs',
  'nowMs',
  'phaseSinceMs',
]);

export const bearer = (token: string | undefined): Record<string, string> =>
  token === undefined ? {} : { authorization: `Bearer ${token}` };

export async function httpCall(
  url: string,
  { path, method = 'GET', body, headers = {} }: HttpCall,
  token?: string,
): Promise<HttpAnswer> {
  const response = await fetch(url + path, {
    method,
    headers: { ...bearer(token), ...headers },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  const parsed: unknown = JSON.parse(await response.text(), (name, value: unknown) =>
    ELAPSED_TIME_FIELDS.has(name) && typeof value === 'number' ? '<number>' : value,
  );
  const answer = { status: response.status, body: parsed as HttpAnswer['body'] };
  // Error codes and details are stable; their wording is not.
  if (!response.ok) delete answer.body['message'];
  return answer;
}
