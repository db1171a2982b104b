import { afterAll, beforeAll, describe, it, onTestFinished } from 'vitest';
import { TestAuthority } from '../../support/certificates.js';
import { benchOf, check, type Bench } from './bench.js';
import { LOAD_CASES } from './load-cases.js';
import { REQUEST_CASES } from './request-cases.js';
import { SETTING_CASES } from './setting-cases.js';
import { STATE_CASES } from './state-cases.js';
import { SECURED, Target, TOKEN } from './target.js';
import { TIMEOUT_CASES } from './timeout-cases.js';
import { TRANSPORT_CASES } from './transport-cases.js';
import { UPLOAD_CASES } from './upload-cases.js';

const authority = await TestAuthority.create();
const tokenFile = authority.write(TOKEN);
afterAll(() => authority.remove());

const MODES = [
  ['without TLS', null],
  ['with TLS', await authority.node()],
] as const;

/** TLS changes how connections are counted and how bytes are buffered, so only such limits are repeated with it. */
const TRANSPORT_ROW = /connections|Unauthenticated|Unread responses|Data queued/i;

/** By mode and row. They start first and are awaited last, so that their waiting costs no time. */
const timeouts = new Map<string, Promise<void>>();

beforeAll(async () => {
  const targets: Target[] = [];
  for (const [mode, tls] of MODES) {
    // With authentication, a connection that has shown no token is closed for that reason first.
    const target = await Target.start(tls, {});
    targets.push(target);
    for (const [row, run] of TIMEOUT_CASES) timeouts.set(mode + row, run(target));
  }
  void Promise.allSettled(timeouts.values());
  return () => Promise.all(targets.map((target) => target.stop()));
});

describe.each(MODES)('a limit %s', (_mode, tls) => {
  let bench: Bench;
  beforeAll(async () => {
    bench = await benchOf(await Target.start(tls, SECURED), tokenFile);
    return () => bench.target.stop();
  });

  const isRun = (row: string): boolean => tls === null || TRANSPORT_ROW.test(row);

  if (tls === null) it.each([...REQUEST_CASES, ...STATE_CASES])('$row: $limit', (limitCase) => check(bench, limitCase));

  it.each([...TRANSPORT_CASES, ...LOAD_CASES.filter(([row]) => isRun(row)), ...UPLOAD_CASES])('%s', (_row, run) =>
    run(bench.target),
  );

  it.each(SETTING_CASES.filter(([row]) => isRun(row)))('%s, on a node of its own', async (_row, run, settings) => {
    const target = await Target.start(tls, { ...SECURED, ...settings });
    onTestFinished(() => target.stop());
    await run(await benchOf(target, tokenFile));
  });
});

describe.each(MODES)('a time limit %s', (mode) => {
  it.each(TIMEOUT_CASES)('%s', (row) => timeouts.get(mode + row));
});
