import { afterAll, beforeAll, expect, it } from 'vitest';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { http, type Call, type Scene } from './matrix/calls.js';
import { optionsOf, type OpenApi, type Option } from './matrix/declared-options.js';
import { Fronts } from './matrix/fronts.js';
import { borderCallersOf, grantsOf, verdictOf, type Caller, type Requirement } from './matrix/model.js';
import { samplesOf, withOption } from './matrix/options.js';
import { arrange, GRANT, plantForeignData, resultOf, rowsOf, SECRET, SECURED, TOKEN } from './matrix/scene.js';

let node: MemoryNode;
let admin: Fronts;
let api: OpenApi;
let scene: Scene;
const callers = new Map<string, Fronts>();

beforeAll(async () => {
  node = await startMemoryNode(SECURED);
  admin = await Fronts.open(node.url, TOKEN);
  api = JSON.parse((await admin.call(http('GET /docs/openapi.json'))).text);
  const { id: lease } = await resultOf(await frontsOf({ rights: [], scope: 'app' }), GRANT);
  scene = await arrange(admin, { name: 'app', lease, foreignLease: await plantForeignData(admin) });
  await resultOf(admin, { op: 'compact', revision: scene.revision });
});

afterAll(async () => {
  for (const fronts of [admin, ...callers.values()]) fronts.close();
  await node.stop();
});

/** All callers are tokens of one identity, so the scene's lease is theirs. */
async function frontsOf(caller: Pick<Caller, 'rights' | 'scope'>): Promise<Fronts> {
  const id = JSON.stringify([caller.scope, caller.rights]);
  const known = callers.get(id);
  if (known !== undefined) return known;
  const role = `role-${callers.size}`;
  await admin.call(http(`PUT /v1/auth/roles/${role}`, { grants: grantsOf(caller) }));
  const { text } = await admin.call(http('POST /v1/auth/tokens', { identity: 'caller', roles: [role] }));
  const fronts = await Fronts.open(node.url, JSON.parse(text).token, { awaitsFirstEvent: false });
  callers.set(id, fronts);
  return fronts;
}

async function restoreScene(): Promise<void> {
  if ((await resultOf(admin, { op: 'status' })).revision === scene.revision) return;
  await Promise.all(
    ['locks', 'elections'].map((space) => resultOf(admin, { op: 'delete', range: { prefix: `${space}/app/` } })),
  );
  scene = await arrange(admin, scene);
}

type Trial = { readonly use: 'unknown' | 'invalid' | 'accepted'; readonly disagreements: readonly string[] };

/** As a caller with just what it requires, and as callers with everything but one of those requirements. */
async function attempt(call: Call, requires: readonly Requirement[]): Promise<Trial> {
  const [least, ...lacking] = borderCallersOf(requires);
  const answers = [];
  for (const caller of [...lacking, least]) answers.push({ caller, ...(await (await frontsOf(caller)).call(call)) });
  const allowed = answers.at(-1) ?? expect.fail('no caller');
  const isInvalid = allowed.code === 'INVALID_ARGUMENT' && !('isRefusedAsInvalid' in call);
  if (allowed.code === 'ok') await restoreScene();
  const disagreements = answers.flatMap(({ caller, code, text }) => {
    const mayReveal = verdictOf(caller, ['reveal config']) === 'allowed';
    // `reveal` is needed only once there is a secret to show.
    const isUndecided = /reveal\W+true/.test(JSON.stringify(call)) && !mayReveal;
    const verdict = code === 'PERMISSION_DENIED' || code === 'UNAUTHENTICATED' ? code : 'allowed';
    const agrees = verdict === verdictOf(caller, requires) || isUndecided || (isInvalid && code === allowed.code);
    return agrees && (mayReveal || !text.includes(SECRET))
      ? []
      : [`${JSON.stringify(call)} as ${caller.name}: ${text.slice(0, 150)}`];
  });
  return {
    disagreements,
    use: isInvalid ? (allowed.text.includes('unknown field') ? 'unknown' : 'invalid') : 'accepted',
  };
}

/** The alternative spellings of a range in a transaction's JSON or a listing; the rules vary the range itself. */
const isRangeForm = ({ id }: Call, { path, name }: Option): boolean =>
  id === 'GET /v1/kv' ? /^(from|to)$/.test(name) : path.length > 0 && /^(range|key|prefix|from|to)$/.test(name);

/** A field of another operation, which the node's validation does not know here. */
async function isForeign(call: Call, option: Option): Promise<boolean> {
  if (option.place !== 'field') return false;
  return (await admin.call(withOption(call, option, { value: [[]] }))).text.includes(`${option.name}: unknown field`);
}

it.each(['http', 'socket.io', 'binary'])('no optional header or field changes a verdict on %s', async (front) => {
  const disagreements: string[] = [];
  const isAccepted = new Map<string, boolean>();
  for (const [index, { call, requires }] of rowsOf(scene).entries()) {
    if (call.front !== front || requires.includes('nothing') || requires.includes('connection')) continue;
    // The allowed call would end the lease that the scene needs.
    if (requires.includes('admin') && JSON.stringify(call).includes(scene.foreignLease)) continue;
    for (const option of optionsOf(call, api)) {
      if (isRangeForm(call, option) || (await isForeign(call, option))) continue;
      const label = `${call.id}: ${option.place} ${[...option.path, option.name].join('.')}`;
      isAccepted.set(label, isAccepted.get(label) ?? false);
      for (const place of samplesOf(scene, call)[option.name]?.keys() ?? []) {
        const sample = samplesOf(scene, call)[option.name]?.[place] ?? expect.fail('the samples differ between scenes');
        const varied = withOption(rowsOf(scene)[index]?.call ?? call, option, sample);
        const { isRefusedAsInvalid } = sample;
        const trial = await attempt(
          { ...varied, ...(isRefusedAsInvalid && { isRefusedAsInvalid }) },
          sample.needs?.(requires) ?? requires,
        );
        disagreements.push(...trial.disagreements);
        if (trial.use === 'accepted') isAccepted.set(label, true);
      }
    }
  }
  expect(isAccepted.size).toBeGreaterThan(30);
  expect.soft(disagreements).toEqual([]);
  const untried = [...isAccepted].filter(([, accepted]) => !accepted).map(([label]) => label);
  expect(untried, 'options without a valid sample in matrix/options.ts').toEqual([]);
});
