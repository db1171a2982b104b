// An application in the cluster: takes a lock, stores a secret setting under it, and prints what it saw.
const { connect } = await import(new URL('../../../dist/sdk/apps/sdk/src/index.js', import.meta.url));

const latchkey = await connect(JSON.parse(process.argv[2]));
const config = latchkey.config('payments');
const seen = await latchkey.lock('orders/42').run(async ({ fencingToken }) => {
  const before = await config.get('password', { reveal: true });
  await config.set('password', `set under ${fencingToken}`, { secret: true });
  return { fencingToken, before: before?.value };
});
await latchkey.close();
process.stdout.write(JSON.stringify(seen));
