import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { Clock } from '../../ports/clock.js';
import type { RequestPort } from '../../requests/request-port.js';
import { HoldRequests } from './hold-requests.js';

it('keeps 1,024 extensions in flight, and sends the next after a success or a failure', async () => {
  const sent: { resolve: (result: object) => void; reject: (error: Error) => void }[] = [];
  const call = (_request: unknown) => new Promise((resolve, reject) => void sent.push({ resolve, reject }));
  const requests = new HoldRequests({ call, requestTimeoutMs: 1_000 } as RequestPort, { nowMs: () => 0 } as Clock);
  const results = Promise.allSettled(
    Array.from({ length: 1_027 }, (_, id) => requests.extend(`${id}`, { revision: 1 })),
  );
  await setImmediate();
  expect(sent).toHaveLength(1_024);

  sent[0]?.resolve({});
  sent[1]?.reject(new Error('refused'));
  await setImmediate();
  expect(sent).toHaveLength(1_026);

  for (const { resolve } of sent) {
    resolve({});
    await setImmediate();
  }
  expect((await results).filter(({ status }) => status === 'fulfilled')).toHaveLength(1_026);
});
