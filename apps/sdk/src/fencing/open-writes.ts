// Keeps a caller's TypeORM transaction from committing half of a fenced write that it has not awaited.
// The caller may not know that the write has joined it, because a library can pass the transaction in the async context.

const openWrites = new WeakMap<object, Set<object>>();

const SUBSCRIBER = {
  beforeQuery({ queryRunner, query }: { readonly queryRunner: object; readonly query: string }): void {
    if (query === 'ROLLBACK') openWrites.delete(queryRunner);
    if (query === 'COMMIT' && (openWrites.get(queryRunner)?.size ?? 0) > 0)
      throw new Error(
        'the transaction cannot commit while a fenced write runs in it. Await the write, or start it outside that transaction',
      );
  },
};

/** Refuses the runner's commit until the returned function is called. */
export function noteOpenWrite(runner: object, subscribers: object[]): () => void {
  if (!subscribers.includes(SUBSCRIBER)) subscribers.push(SUBSCRIBER);
  const writes = openWrites.get(runner) ?? new Set();
  const write = {};
  openWrites.set(runner, writes.add(write));
  return () => void writes.delete(write);
}
