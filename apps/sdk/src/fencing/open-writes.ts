// Protects a caller's TypeORM transaction from a fenced write that runs beside its other statements.
// The caller may not know that the write has joined it, because a library can pass the transaction in the async context.
import { AsyncLocalStorage } from 'node:async_hooks';

const RUNNING = 'while a fenced write runs in it';
const UNDONE = 'because the rollback of a fenced write has undone other statements';

/** A call of `fencedWrite`. Its savepoint also covers whatever others send on that connection meanwhile. */
type Write = { coversOthers: boolean; objection: string };

const enclosingWrites = new AsyncLocalStorage<readonly Write[]>();
const running = new WeakSet<Write>();
const objectingWrites = new WeakMap<object, Set<Write>>();

/** Marks the statements of one call as its own. */
export function asWrite<Result>(call: () => Promise<Result>): Promise<Result> {
  const write = { coversOthers: false, objection: RUNNING };
  const enclosing = enclosingWrites.getStore()?.filter((each) => running.has(each)) ?? [];
  running.add(write);
  return enclosingWrites.run([...enclosing, write], call).finally(() => running.delete(write));
}

const SUBSCRIBER = {
  beforeQuery({ queryRunner, query }: { readonly queryRunner: object; readonly query: string }): void {
    if (query === 'ROLLBACK') objectingWrites.delete(queryRunner);
    for (const write of objectingWrites.get(queryRunner) ?? []) {
      if (query === 'COMMIT')
        throw new Error(
          `the transaction cannot commit ${write.objection}. Await the write before the next statement, or start it outside that transaction`,
        );
      if (enclosingWrites.getStore()?.includes(write) !== true) write.coversOthers = true;
    }
  },
};

/** Refuses the runner's commit from now on. The returned function allows it again, unless statements of others are lost. */
export function noteSavepoint(runner: object, subscribers: object[]): (isRolledBack: boolean) => void {
  const write = enclosingWrites.getStore()?.at(-1);
  if (write === undefined) return () => undefined;
  if (!subscribers.includes(SUBSCRIBER)) subscribers.push(SUBSCRIBER);
  const writes = objectingWrites.get(runner) ?? new Set();
  objectingWrites.set(runner, writes.add(write));
  return (isRolledBack) => {
    if (isRolledBack && write.coversOthers) write.objection = UNDONE;
    else writes.delete(write);
  };
}
