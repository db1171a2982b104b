import { randomUUID } from 'node:crypto';
import { CopyWatch, settleAlone, type CopyWatchOptions, type OwnerSession, type StoreOrigin } from '@latchkey/replica';
import { shownAddress } from '../connection/link/database-address.js';
import { LockWatch } from '../connection/lock-watch.js';
import { storeFailure } from '../connection/postgres-failure.js';
import { checkDurability } from '../connection/statements/server-check.js';
import { sessionName } from '../connection/pooler/session-names.js';
import { openWithSpares } from '../connection/spare-connections.js';
import type { StoreConnection } from '../connection/store-connection.js';
import { endReserve, passOn, takeReserved } from '../connection/takeover-connections.js';
import { eraseLoss } from '../identity/identity-writer.js';
import { CHECKPOINT_TABLE, GENERATION_SEQUENCE, PAGE_TABLE, ROW_TABLE } from '../schema-names.js';
import { copySession } from './copy-session.js';
import { createOriginTable } from './origin.js';

type Address = { readonly url: string; readonly nodeId: string };
type Options = Omit<CopyWatchOptions, 'database' | 'uuid'> & Address;

/** A restore may leave the sequence behind the rows, and a snapshot needs a generation that no row has. */
const SKIP_USED_GENERATIONS = `
  SELECT setval('${GENERATION_SEQUENCE}', greatest(nextval('${GENERATION_SEQUENCE}'), generation,
    (SELECT max(generation) FROM ${ROW_TABLE}), (SELECT max(generation) FROM ${PAGE_TABLE})))
  FROM ${CHECKPOINT_TABLE}`;

/** A `CopyWatch` on the database at a URL. */
export class PostgresCopyWatch extends CopyWatch {
  constructor(options: Options) {
    super({ ...options, uuid: randomUUID, database: { asOwner: (owner, work) => asOwner(options, owner, work) } });
  }
}

/** The origin of a store that `owner` has claimed, without standbys. */
export const postgresOrigin = (address: Address, owner: string): StoreOrigin => ({
  settle: (check) =>
    asOwner(address, owner, async (session, { client }) => {
      await createOriginTable(client);
      await settleAlone(session, check, { owner, uuid: randomUUID });
    }),
});

async function asOwner<Result>(
  options: Address,
  owner: string,
  work: (session: OwnerSession, connection: StoreConnection) => Promise<Result>,
): Promise<Result> {
  const { url, nodeId } = options;
  const sessionOn = ({ client, runner }: StoreConnection): OwnerSession => ({
    ...copySession(client),
    checkDurability: () => checkDurability(client, url),
    skipUsedGenerations: async () => void (await client.query(SKIP_USED_GENERATIONS)),
    eraseLoss: () => eraseLoss(runner, owner),
  });
  try {
    const connection = (await takeReserved(url, 'step')) ?? (await openWithSpares(url, sessionName(nodeId, 'claim')));
    const watch = new LockWatch(options, { owner: () => owner, delaysReload: () => false });
    const working = watch.during(connection, () => work(sessionOn(connection), connection));
    void working.then(
      () => passOn(connection),
      () => Promise.all([connection.end(), endReserve(url)]),
    );
    return await working;
  } catch (error) {
    throw storeFailure(error, { stage: 'reading', database: shownAddress(url) });
  }
}
