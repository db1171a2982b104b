import { once } from 'node:events';
import { IncomingMessage, Server, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { GUARDS_METADATA, ROUTE_ARGS_METADATA } from '@nestjs/common/constants.js';
import { Reflector } from '@nestjs/core';
import { ExecutionContextHost } from '@nestjs/core/helpers/execution-context-host.js';
import { ANONYMOUS, principalOf, type Principal } from '@latchkey/node-service';
import type { Socket as ClientSocket } from 'socket.io';
import { describe, expect, it, vi } from 'vitest';
import { UNAUTHENTICATED_TIMEOUT_MS } from '../../../../libs/node-service/src/limits/connection-slots.js';
import { DEFAULT_IDENTITY_LIMITS } from '../../../../libs/node-service/src/options/limit-options.js';
import { ADMIN, ADMIN_TOKEN, errorOf, LoneNode } from '../../../../libs/node-service/src/test-support/lone-node.js';
import { AuthGuard, Caller, OwnGuard, Public, Unthrottled } from './auth.guard.js';
import { ClientAdmission } from './client-admission.js';

const requestOf = (token?: string, socket = new Socket(), url = '/v1/kv/a'): IncomingMessage =>
  Object.assign(new IncomingMessage(socket), {
    url,
    headers: token === undefined ? {} : { authorization: `Bearer ${token}` },
  });

/** An identity may have one connection, and send one request per second. */
async function secured() {
  const identityLimits = { ...DEFAULT_IDENTITY_LIMITS, connections: 1, requestRate: 1 };
  const node = await new LoneNode().start({ bootstrapToken: ADMIN_TOKEN, identityLimits });
  return { node, admission: new ClientAdmission(node.service) };
}

describe('the guard', () => {
  async function guarded() {
    class Routes {
      plain(@Caller() _caller: Principal): void {}
      @Public() open(): void {}
      @OwnGuard(AuthGuard) own(): void {}
      @Unthrottled() renew(): void {}
    }
    @Public()
    class Pages extends Routes {}
    const { node, admission } = await secured();
    const guard = new AuthGuard(new Reflector(), admission);
    const [{ factory: callerOf }] = Object.values(Reflect.getMetadata(ROUTE_ARGS_METADATA, Routes, 'plain')) as [
      { factory: (data: unknown, context: ExecutionContextHost) => Principal },
    ];
    const socket = new Socket();
    /** The principal that the route gets, or the code of the refusal. */
    const enter = async (route: keyof Routes, token?: string, { type = 'http', controller = Routes } = {}) => {
      const context = new ExecutionContextHost(
        [{ raw: requestOf(token, socket) }],
        controller,
        Routes.prototype[route],
      );
      context.setType(type);
      const entering = node.settle(guard.canActivate(context));
      return (await errorOf(entering))?.code ?? ((await entering) && callerOf(undefined, context));
    };
    return { enter, Routes, Pages };
  }

  it('lets only a valid token in, also on a connection that has had one', async () => {
    const { enter } = await guarded();
    expect(await enter('plain', ADMIN_TOKEN)).toEqual(ADMIN);
    for (const route of ['plain', 'renew'] as const)
      for (const token of [undefined, 'wrong']) expect(await enter(route, token)).toBe('UNAUTHENTICATED');
  });

  it('leaves out public routes, those with a guard of their own, and events of sockets', async () => {
    const { enter, Routes, Pages } = await guarded();
    const callers = [
      await enter('open', ADMIN_TOKEN),
      await enter('own'),
      await enter('plain', undefined, { controller: Pages }),
      await enter('plain', undefined, { type: 'ws' }),
    ];
    expect(callers).toEqual([ANONYMOUS, ANONYMOUS, ANONYMOUS, ANONYMOUS]);
    expect(Reflect.getMetadata(GUARDS_METADATA, Routes.prototype.own)).toEqual([AuthGuard]);
  });

  it('refuses a caller over its rate, except on a route that renews or releases', async () => {
    const { enter } = await guarded();
    const results = [];
    for (const route of ['plain', 'plain', 'renew'] as const) results.push(await enter(route, ADMIN_TOKEN));
    expect(results).toEqual([ADMIN, 'TOO_MANY', ADMIN]);
  });
});

describe('the handshake of a socket', () => {
  it.each([
    [ADMIN_TOKEN, undefined, ADMIN],
    ['wrong', ADMIN_TOKEN, ADMIN],
    [ADMIN_TOKEN, 'wrong', ANONYMOUS],
    [undefined, undefined, ANONYMOUS],
  ])('with the header %s and the token %s', async (header, token, principal) => {
    const { node, admission } = await secured();
    const socket = { request: requestOf(header) } as ClientSocket;
    const error = await node.settle(admission.handshake(socket, token));
    expect(Object(error).data?.code).toBe(principal === ADMIN ? undefined : 'UNAUTHENTICATED');
    expect(admission.clientOf(socket)).toMatchObject({ principal, slot: { isProvisional: principal !== ADMIN } });
  });

  it('does not take a bug for a refusal', async () => {
    const { node, admission } = await secured();
    vi.spyOn(node.service.access, 'authenticate').mockRejectedValue(new Error('a bug'));
    await expect(admission.handshake({ request: requestOf() } as ClientSocket)).rejects.toThrow('a bug');
  });
});

describe('a connection', () => {
  function headersAfter(admission: ClientAdmission, request: IncomingMessage): object {
    const response = new ServerResponse(request);
    admission.follow(request, response);
    return { ...response.getHeaders() };
  }

  it('is closed unless it shows a valid token in time, which counts before the body is read', async () => {
    const { node, admission } = await secured();
    const [server, silent, wrong, valid] = [new Server(), new Socket(), new Socket(), new Socket()];
    admission.attach(server.removeAllListeners('connection'));
    for (const socket of [silent, wrong, valid]) server.emit('connection', socket);
    expect(headersAfter(admission, requestOf('wrong', wrong))).toEqual({ connection: 'close' });
    expect(headersAfter(admission, requestOf(ADMIN_TOKEN, valid))).toEqual({});
    expect(headersAfter(admission, requestOf(undefined, valid))).toEqual({});
    await node.clock.advance(UNAUTHENTICATED_TIMEOUT_MS);
    expect([silent, wrong, valid].map(({ destroyed }) => destroyed)).toEqual([true, true, false]);
  });

  it.each(['before', 'after'])('does not count if it has closed %s its first request', async (when) => {
    const { admission } = await secured();
    const socket = new Socket();
    if (when === 'after') await admission.admit(requestOf(ADMIN_TOKEN, socket));
    await once(socket.destroy(), 'close');
    if (when === 'before') await admission.admit(requestOf(ADMIN_TOKEN, socket));
    expect((await admission.admit(requestOf(ADMIN_TOKEN))).slot.isProvisional).toBe(false);
  });

  it('keeps the response to a token in its own header out of shared caches', async () => {
    const request = Object.assign(requestOf(), { headers: { 'x-latchkey-token': ADMIN_TOKEN } });
    expect(headersAfter((await secured()).admission, request)).toEqual({ 'cache-control': 'no-store' });
  });

  it('over its rate is refused early, unless the route may be exempt or the caller is another', async () => {
    const { admission } = await secured();
    const socket = new Socket();
    const isRefused = (url: string, token = ADMIN_TOKEN): boolean =>
      admission.throttled(requestOf(token, socket, url)) !== null;
    const { slot, principal } = await admission.admit(requestOf(ADMIN_TOKEN, socket));
    expect([principal, isRefused('/v1/kv/a')]).toEqual([principalOf({ token: ADMIN_TOKEN }), false]);
    slot.admit(false);
    const exempt = [
      '/health',
      '/v1/auth',
      '/v1/leases/1/keepalive',
      '/v1/safe-to-stop',
      '/v1/locks/a/release',
      '/v1/elections/a/resign',
    ];
    const limited = ['/v1/kv/a', '/v1/leases', '/v1/kv/v1/auth'];
    expect([...exempt, ...limited].filter((url) => isRefused(url))).toEqual(limited);
    expect(isRefused('/v1/kv/a', 'other')).toBe(false);
  });
});
