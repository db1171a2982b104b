import { expect, it, vi } from 'vitest';
import { guardClient, refuseStatement } from './client-guard.js';

class Client {
  async query(text: string): Promise<string> {
    return text;
  }
}

const guard = (client: Client, mark: string) => guardClient(client, (send, [text]) => send(String(text) + mark));

it('removes guards that end in any order', async () => {
  const client = new Client();
  const [endLower, endMiddle, endUpper] = [guard(client, 'a'), guard(client, 'b'), guard(client, 'c')];
  expect(await client.query('')).toBe('cba');
  endMiddle();
  expect(await client.query('')).toBe('ca');
  endUpper();
  expect(await client.query('')).toBe('a');
  endLower();
  expect(Reflect.ownKeys(client)).toEqual([]);
});

it('leaves the wrappers of the application in place', async () => {
  const client = new Client();
  const spy = vi.spyOn(client, 'query');
  guard(client, 'a')();
  expect(Reflect.get(client, 'query')).toBe(spy);
  const end = guard(client, 'a');
  const guarded = client.query.bind(client);
  client.query = (text) => guarded(`${text}!`);
  end();
  expect(await client.query('')).toBe('!');
});

it.each<(client: Client) => unknown>([
  (client) => (text: string) => client.query(text),
  (client) => client.query.bind(client),
])('guards the client behind a proxy that wraps its method (%#)', async (wrap) => {
  const client = new Client();
  const traced = new Proxy(client, { get: wrap });
  const end = guard(traced, 'a');
  expect([await traced.query(''), await client.query('')]).toEqual(['a', 'a']);
  end();
  expect(Reflect.ownKeys(client)).toEqual([]);
});

it.each([
  Object.freeze(new Client()),
  new Proxy(Object.create(null), { get: () => String }),
  Object.defineProperty(new Client(), 'query', { get: () => String, configurable: true }),
])('leaves an object alone whose method cannot be replaced (%#)', async (client) => {
  const end = guard(client, 'a');
  expect(await client.query('')).toBe('');
  end();
  expect(await client.query('')).toBe('');
});

it.each([
  ['COMMIT', [['ROLLBACK']]],
  ['SELECT 1', []],
])('refuses %s, and sends %j', async (text, sent) => {
  const send = vi.fn<(text: string) => Promise<never>>().mockRejectedValue(new Error('lost'));
  await expect(refuseStatement(send, [text], new Error('refused'))).rejects.toThrow('refused');
  expect(send.mock.calls).toEqual(sent);
});
