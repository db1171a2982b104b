import { randomBytes, randomUUID } from 'node:crypto';
import { OPERATIONS } from '@latchkey/contracts';
import type { Call, Scene } from './calls.js';
import type { Option } from './declared-options.js';
import type { Requirement } from './model.js';

type Needs = (requires: readonly Requirement[]) => readonly Requirement[];
/** `beside`: fields that the value needs or replaces. `needs`: how docs/reference/permissions.md says that it changes the requirements. */
export type Sample = {
  readonly value: unknown;
  readonly beside?: object;
  readonly needs?: Needs;
  readonly isRefusedAsInvalid?: true;
};

const COMPACTED = 1;
const FUTURE = 1e9;

const also =
  (extra: Requirement): Needs =>
  (requires) => [...requires, extra];
const alsoRead: Needs = (requires) => [
  ...requires,
  ...requires.flatMap((each) => (each.startsWith('write') ? [each.replace('write', 'read') as Requirement] : [])),
];
const planning: Needs = () => ['plan config'];
const plain = (...values: readonly unknown[]): Sample[] => values.map((value) => ({ value }));
const reading = (...values: readonly unknown[]): Sample[] => values.map((value) => ({ value, needs: alsoRead }));
/** The scene's lease already holds the lock on other terms. */
const ofCaller = (value: unknown, beside = {}): Sample => ({ value, beside: { ...beside, caller: 'second' } });

/** Values to try for each option, by its name. */
export function samplesOf(scene: Scene, { id }: Call): Readonly<Record<string, readonly Sample[]>> {
  const { name, lease, foreignLease, fencingToken, revision } = scene;
  const revisions = plain(COMPACTED, revision, FUTURE);
  const leases = [{ value: lease }, { value: foreignLease, needs: also('admin') }];
  const tags = reading('*', `"${fencingToken}"`, '"1", "2"');
  const guarded: Needs = (requires) => (requires.includes('write config') ? [...requires, 'read lock'] : requires);
  const holdId = `1${randomBytes(8).toString('hex').slice(1)}`;
  const isOfFolder = id.startsWith('configFolder');
  const samples: Readonly<Record<string, readonly Sample[]>> = {
    accept: plain('text/event-stream'),
    accepted: plain({ serial: 1, byReader: {} }),
    after: plain(lease),
    ask: plain(false),
    'all partial': plain(true),
    'action author caller comment identity reason search': plain('someone'),
    'before beforeRevision fromRevision last-event-id rejectedRevision revision toRevision unchangedSince': revisions,
    // A folder needs `plan` only to ask a running instance, which e2e/sync/services.release.test.ts checks.
    check: isOfFolder ? plain(true) : [{ value: true, beside: { dryRun: true }, needs: planning }],
    timeoutMs: isOfFolder
      ? plain(2_000)
      : [{ value: 2_000, beside: id.endsWith('plan') ? {} : { dryRun: true, check: true }, needs: planning }],
    // The scene's node has no standbys.
    process: [{ value: 'other', isRefusedAsInvalid: true }],
    'sealed signsInAgain': plain(true),
    follows: plain(1),
    source: plain('shop'),
    takeOver: [{ value: 'shop', beside: { source: 'platform' } }],
    'replace strict': [{ value: true, needs: alsoRead }],
    consistency: plain('serializable'),
    contentBase64: [{ value: btoa('{"x":3}'), beside: { content: undefined } }],
    delete: [{ value: true, beside: { value: undefined } }],
    documents: [{ value: [1], beside: { format: 'yaml' } }],
    dryRun: [{ value: true, needs: (requires) => requires.filter((each) => each !== 'write config') }],
    endReason: plain('maxHoldMs'),
    fileName: plain('app.json'),
    folder: plain('foreign-config/'),
    'candidate force grouped isCut keysOnly layered mustExist problemsFirst prune reveal shutdown snapshot stayQueued':
      plain(true),
    format: plain('yaml'),
    'compare declared defaulted failure grants masked readers success unused': plain([]),
    historyId: plain('1'),
    holding: [...plain([fencingToken]), ofCaller([fencingToken])],
    id: plain(id === 'rolloutStatus' ? 1 : `1${randomBytes(8).toString('hex').slice(1)}`),
    'idempotency-key idempotencyKey': plain(randomUUID()),
    'if-match if-none-match': tags,
    ifLockHeld: [fencingToken, FUTURE].map((token) => ({ value: { name, fencingToken: token }, needs: guarded })),
    ifRevision: reading(0, revision),
    key: plain('x'),
    lease: leases,
    // Only writes use the session.
    session: ['sessionWrite', 'leaseWrite'].includes(Object(OPERATIONS)[id]?.kind) ? leases : plain(lease),
    'depth limit limitMs offset waitMs': plain(1),
    names: [{ value: 'stored', beside: { format: 'env' } }],
    lockDelayMs: [ofCaller(60_000)],
    mode: [ofCaller('shared')],
    namespace: [{ value: name, needs: also('read config') }],
    otherNames: [{ value: [`${name}/other`] }, { value: ['other'], needs: also('lock lock *') }],
    owner: plain('someone'),
    traceparent: plain(`00-${'1'.repeat(32)}-${'1'.repeat(16)}-01`),
    blockersOf: plain(lease),
    permits: [ofCaller(2, { mode: 'semaphore' })],
    adopt: [{ value: true, beside: { dryRun: undefined }, needs: also('write config') }],
    ifSyncRevision: [{ value: 0, beside: { step: { run: 'a', index: 0 } } }],
    step: plain({ run: 'a', index: 0 }),
    'onlyKeys overwrite folder': plain(['x']),
    schema: plain(Buffer.from('true')),
    precondition: reading({ type: 'oneOf', revisions: [revision] }, { type: 'noneOf', revisions: [0] }),
    prefix: plain(/config|layers/.test(id) ? 'x' : ''),
    previous: reading(true),
    rollout: plain({ stages: [] }),
    secret: plain(true, false),
    to: revisions,
    ttlMs: id === 'acquire' ? [ofCaller(60_000, { holdId })] : plain(id === 'leaseRetime' ? 3_600_000 : 60_000),
    holdId: [ofCaller(holdId, { ttlMs: 60_000 })],
    value: plain(id === 'acquire' ? Buffer.from('1') : '1'),
    valueBase64: [{ value: btoa('1'), beside: { value: undefined } }],
    watchId: plain('watch'),
    weight: [ofCaller(2, { mode: 'semaphore', permits: 2 })],
  };
  return Object.fromEntries(
    Object.entries(samples).flatMap(([names, values]) => names.split(' ').map((each) => [each, values])),
  );
}

export function withOption(call: Call, { place, path, name }: Option, { value, beside }: Sample): Call {
  const fields = { ...beside, [name]: value };
  if (call.front === 'socket.io') return { ...call, payload: merged(call.payload, path, fields) };
  if (call.front === 'binary')
    return place === 'frame'
      ? { ...call, session: String(value) }
      : { ...call, request: merged(call.request, path, fields) };
  if (place === 'header') return { ...call, headers: { ...call.headers, [name]: String(value) } };
  if (place === 'field') return { ...call, body: merged(call.body ?? {}, path, fields) };
  const query = Object.entries(fields)
    .filter(([, each]) => each !== undefined)
    .map((field) => field.join('='));
  return { ...call, path: `${call.path}${call.path.includes('?') ? '&' : '?'}${query.join('&')}` };
}

function merged<Target extends object>(target: Target, [step, ...rest]: readonly string[], fields: object): Target {
  const copy = Object.assign(Array.isArray(target) ? [] : {}, target);
  return Object.assign(copy, step === undefined ? fields : { [step]: merged(Object(target)[step], rest, fields) });
}
