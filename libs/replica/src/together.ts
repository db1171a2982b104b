/** Like `Promise.all`, but waits for all steps, and throws the error that they would have thrown one after the other. */
export async function together<Steps extends readonly unknown[] | []>(
  steps: Steps,
): Promise<{ -readonly [At in keyof Steps]: Awaited<Steps[At]> }> {
  for (const result of await Promise.allSettled<unknown>(steps)) if (result.status === 'rejected') throw result.reason;
  return Promise.all(steps);
}
