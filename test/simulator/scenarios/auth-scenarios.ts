import type { ClientRequest, ErrorCode } from '@latchkey/contracts';
import { ANONYMOUS, principalOf, WireError, type AuthAdministration, type Principal } from '@latchkey/node-service';
import { bytesOf } from '../clients/text-bytes.js';
import { WORKLOAD_PRINCIPAL } from '../world/node-settings.js';
import { Interrupted, isRefusal, WrongResult, type ScenarioRun } from './scenario-run.js';

const TIMEOUT_MS = 3_000;

/** Each step goes to a random node, which may lag, or have restarted or lost its disk. */
export async function revokeToken(run: ScenarioRun): Promise<void> {
  const { name, wire } = run;
  const key = `auth/${name}/key`;
  const put = { op: 'put', key, value: bytesOf(name) } as const;
  const grants = (['read', 'write'] as const).map(
    (permission) => ({ permission, resource: 'key', name: key }) as const,
  );
  await manage(run, (auth) => auth.createRole(WORKLOAD_PRINCIPAL, name, grants));
  const issued = await manage(run, (auth) => auth.createToken(WORKLOAD_PRINCIPAL, { identity: name, roles: [name] }));
  const caller = principalOf(issued);

  run.resultOf(put, await wire.sendAs(caller, put));
  await expectRefusal(run, caller, { ...put, key: 'auth/other' }, 'PERMISSION_DENIED');
  await expectRefusal(run, ANONYMOUS, { op: 'get', key, consistency: 'serializable' }, 'UNAUTHENTICATED');

  const revoking = manage(run, (auth) => auth.revokeToken(WORKLOAD_PRINCIPAL, issued.id));
  const racing = run.world.sleep(run.random.between(0, 10)).then(() => wire.sendAs(caller, put));
  await revoking;
  await expectRefusal(run, caller, put, 'UNAUTHENTICATED');
  await expectRefusal(run, caller, { op: 'get', key }, 'UNAUTHENTICATED');

  await racing;
  const { entries } = await manage(run, (auth) => auth.audit(WORKLOAD_PRINCIPAL, { action: 'token.revoke' }));
  const revokedAt = entries.find(({ target }) => target === issued.id)?.revision ?? 0;
  const writtenAt = (await run.call({ op: 'get', key })).record?.modRevision ?? Infinity;
  run.check(writtenAt <= revokedAt, `written at revision ${writtenAt}, after the revocation at ${revokedAt}`);
  run.count('revocation');
  await manage(run, (auth) => auth.deleteRole(WORKLOAD_PRINCIPAL, name));
}

async function expectRefusal(
  run: ScenarioRun,
  caller: Principal,
  request: ClientRequest,
  code: ErrorCode,
): Promise<void> {
  const response = await run.wire.sendAs(caller, request);
  if (isRefusal(response, code)) return;
  run.resultOf(request, response);
  throw new WrongResult(`${request.op} succeeded instead of failing with ${code}`);
}

/** Calls a random node. @throws Interrupted for a failure that faults explain */
export function manage<Result>(
  { world, random }: Pick<ScenarioRun, 'world' | 'random'>,
  call: (auth: AuthAdministration) => Promise<Result>,
): Promise<Result> {
  const { incarnation } = random.pick(world.nodes);
  if (incarnation === null) return Promise.reject(new Interrupted());
  return new Promise((resolve, reject) => {
    const fail = (error: unknown): void => {
      const isTransient = error instanceof WireError && error.body.retry !== 'never';
      reject(isTransient ? new Interrupted() : new WrongResult(String(error)));
    };
    void world.sleep(TIMEOUT_MS).then(() => reject(new Interrupted()));
    incarnation.process.run(
      () => void call(incarnation.service.auth).then((result) => incarnation.process.run(() => resolve(result)), fail),
    );
  });
}
