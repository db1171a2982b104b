import type { CopySession, Origin, OwnerSession, StoreFacts } from '../ports/copy-database.js';
import { LogStoreError } from '../ports/log-store.js';
import type { FoundCopy, OriginCheck, RenewStore } from '../ports/store-origin.js';
import { changeOf, declareCopy, declaredRevision, signOfLoss } from './signs.js';
import { judgeStore, type Change } from './verdict.js';

export const CHANGES: Readonly<Record<Change, string>> = {
  none: 'it has not changed',
  run: 'its server was restarted, or started on a copy of its files',
  server: 'its server was promoted, recovered or replaced',
  tables: 'its tables were restored or cloned',
};

const ORIGIN_FIELDS = ['storeId', 'tables', 'server', 'place', 'firstRevision'] as const;

type Judged = Pick<FoundCopy, 'verdict' | 'reason' | 'mayBeRestart'> & {
  readonly facts: StoreFacts;
  /** The origin, if the store were found complete here. */
  readonly here: Origin;
};

/** Carries out a verdict. The origin is written last, so after a crash the next owner starts over. */
export async function settleOrigin(
  session: OwnerSession,
  { facts, here, ...copy }: Judged,
  { renew, nextStoreId }: { readonly renew: RenewStore; readonly nextStoreId: () => string },
): Promise<Origin> {
  const { raisesTokens, endsLeases } = copy.verdict;
  if (!raisesTokens) return recordOrigin(session, facts, here);
  const storeId = endsLeases ? await declareCopy(session, facts) : facts.storeId;
  await session.skipUsedGenerations();
  const found = { ...copy, databaseNowMs: facts.nowMs, declaredRevision: declaredRevision(facts) };
  const { revision, lastIndex } = await renew(found);
  if (facts.isMarkedLost) await session.eraseLoss();
  const renewed = endsLeases ? { ...here, storeId: nextStoreId(), firstRevision: revision } : here;
  return recordOrigin(session, { ...facts, storeId, lastIndex }, renewed);
}

export async function recordOrigin(session: CopySession, facts: StoreFacts, origin: Origin): Promise<Origin> {
  const isRecorded =
    facts.storeId === origin.storeId && ORIGIN_FIELDS.every((field) => facts.origin?.[field] === origin[field]);
  if (!isRecorded && !(await session.writeOrigin(facts, origin)))
    throw new LogStoreError('fenced', 'the store changed while this process was checking whether it is a copy');
  return origin;
}

/** `StoreOrigin.settle` for a process without standbys, which is its own only witness. */
export async function settleAlone(
  session: OwnerSession,
  { isReload, lastWriteAtMs, renew }: OriginCheck,
  { owner, uuid }: { readonly owner: string; readonly uuid: () => string },
): Promise<void> {
  const [{ text: server }, facts] = [await session.readServer(), await session.readFacts()];
  if (facts?.owner !== owner) throw new LogStoreError('fenced', 'another process has claimed the database');
  const { storeId, tables, place, origin } = facts;
  const here = { storeId, tables, place, server, firstRevision: origin?.firstRevision ?? 0 };
  if (isReload) return void (await recordOrigin(session, facts, here));
  let change = origin === null ? changeWithoutOrigin(facts, lastWriteAtMs) : changeOf(facts, server, []);
  // Damage in the original is for an operator to look at.
  if (facts.isMarkedLost && change === 'none') return;
  if (change === 'none' && session.whyRunIsUnknown !== null && facts.hasLed) change = 'run';
  const loss = signOfLoss(facts);
  const verdict = judgeStore({ isLossKnown: loss !== null, change, witnesses: 'none' });
  if (verdict.raisesTokens && !(await session.isWhole()))
    throw new LogStoreError('unavailable', 'the restore of the database has not finished');
  const copy = { verdict, reason: loss ?? CHANGES[change], mayBeRestart: loss === null && change === 'run' };
  await settleOrigin(session, { facts, here, ...copy }, { renew, nextStoreId: uuid });
}

/** Latchkey 1.0 recorded no origin. Its store may have been restored long ago and be complete, so its leases stay. */
function changeWithoutOrigin(facts: StoreFacts, lastWriteAtMs: number | null): Change {
  if (!facts.hasLed) return 'none';
  const hasRestarted = lastWriteAtMs !== null && lastWriteAtMs < facts.nowMs - facts.serverAgeMs;
  return hasRestarted || !facts.wasCreatedInPlace ? 'run' : 'none';
}
