import { randomUUID } from 'node:crypto';
import type { ProcessState, RosterView } from '@latchkey/replica';
import { CURRENT_BEHAVIOUR } from '@latchkey/state-machine';
import { CopyWatch, PostgresPreview, PostgresRoster } from '@latchkey/storage-postgres';
import { expect, onTestFinished, vi } from 'vitest';
import { createLoggers } from '../../../../apps/server/src/logging/part-logger.js';
import { buildNode, type BuiltNode } from '../../../../apps/server/src/application/node-process.js';
import { readSettings } from '../../../../apps/server/src/settings/read-settings.js';
import type { NodeSettings } from '../../../../apps/server/src/settings/settings.js';
import { CopyGuard } from '../../../../apps/server/src/copies/copy-guard.js';
import { callNode } from '../../../../apps/server/src/test-support/http-call.js';
import { eventually } from '../../../support/eventually.js';
import type { Variables } from '../../../support/launcher/program.js';
import { scratchDirectory } from '../../../support/scratch.js';

export type Hold = { readonly lease: string; readonly token: number };

/** A node without `standbys` would take a new history for a restored backup, and raise its tokens a second time. */
const NO_ELECTION: NonNullable<NodeSettings['standbys']> = {
  cutOffBy: null,
  roundTripMs: 0,
  processes: () => [],
  refresh: async () => true,
  checkLogins: async () => undefined,
};

/** No report can arrive while a test waits, because only the test makes heartbeats. */
class ImpatientWatch extends CopyWatch {
  constructor(options: ConstructorParameters<typeof CopyWatch>[0]) {
    super({ ...options, maxRollCallMs: 0 });
  }
}

/** A node, its roster and its guard without the election, so that a test decides the order of heartbeats and claims. */
export class ManualProcess {
  readonly settings: NodeSettings;
  readonly guard: CopyGuard;
  id: string = randomUUID();
  url = '';
  failure: unknown = null;
  state: ProcessState = 'standby';
  private readonly publicKey = randomUUID();
  private readonly roster: PostgresRoster;
  private readonly loggers: ReturnType<typeof createLoggers>;
  private node: BuiltNode | null = null;

  /** @param machine the directory for the note of what the store had confirmed */
  constructor(
    url: string,
    variables: Variables = {},
    readonly machine: string = scratchDirectory(),
  ) {
    const own = { LATCHKEY_STANDBY: 'true', LATCHKEY_DATABASE_URL: url, LATCHKEY_LOG_LEVEL: 'silent' };
    const settings = (this.settings = readSettings({ ...own, ...variables }));
    this.loggers = createLoggers({ nodeId: settings.nodeId, levels: settings.logLevels });
    vi.stubEnv('XDG_STATE_HOME', machine);
    this.guard = new CopyGuard(settings, this.loggers, { CopyWatch: ImpatientWatch, PostgresPreview });
    this.roster = new PostgresRoster({ ...settings, url, copies: this.guard.watch });
    onTestFinished(() => this.stop().finally(() => vi.unstubAllEnvs()));
  }

  /** The first attempt may find that its connection is gone. */
  beat(): Promise<RosterView> {
    const { id, publicKey } = this;
    const build = { version: '0.7.0', maxClusterVersion: this.settings.maxClusterVersion ?? CURRENT_BEHAVIOUR };
    const entry = {
      id,
      name: id,
      contact: { addresses: [], publicKey },
      build,
      state: this.state,
      reachesActive: true,
    } as const;
    return this.roster.beat(entry).catch(() => this.roster.beat(entry));
  }

  async claim(): Promise<void> {
    await this.node?.stop();
    this.id = randomUUID();
    await this.roster.claim(this.id, (await this.beat()).owner);
    await this.beat();
  }

  async serve(): Promise<this> {
    const { guard, settings } = this;
    if (settings.standby === true) await this.claim().then(() => guard.prepare(this.id));
    const stores = settings.standby === true ? await guard.stores(this.id) : undefined;
    const onFailed = (error?: unknown): void => void (this.failure = error);
    this.failure = null;
    vi.stubEnv('XDG_STATE_HOME', this.machine);
    const own = settings.standby === true ? { ...settings, standbys: NO_ELECTION } : settings;
    this.node = await buildNode(own, this.loggers, { onFailed, onRemoved: onFailed }, stores);
    await this.node.app.listen(0, '127.0.0.1');
    await this.node.start();
    this.url = await this.node.app.getUrl();
    await eventually(() => this.call('GET', '/readyz'));
    if (settings.standby === true) await this.beat();
    return this;
  }

  async call(method: string, path: string, body?: unknown): Promise<Record<string, unknown>> {
    const response = await callNode(this.url, method, path, body);
    expect(response.status, JSON.stringify(response.body)).toBeLessThan(300);
    return response.body;
  }

  async historyId(): Promise<unknown> {
    return eventually(async () => {
      const { historyId } = await this.call('GET', '/v1/status');
      expect(historyId).not.toBeNull();
      return historyId;
    });
  }

  /** Takes a new lock, with a lease that outlasts the test. */
  async lock(): Promise<Hold> {
    const lease = String((await this.call('POST', '/v1/leases', { ttlMs: 600_000 }))['id']);
    const { fencingToken } = await this.call('POST', `/v1/locks/${lease}/acquire`, { lease });
    return { lease, token: Number(fencingToken) };
  }

  async holds({ lease }: Hold): Promise<boolean> {
    const { status } = await callNode(this.url, 'PUT', `/v1/leases/${lease}/keepalive`);
    expect([200, 404]).toContain(status);
    return status === 200;
  }

  /** Asks for a lock, and expects the node to stand down instead of granting it. */
  async refusesAsCopy(): Promise<void> {
    const attempt = this.lock().catch(() => null);
    await eventually(() => expect(this.failure).toMatchObject({ code: 'fenced' }));
    await this.node?.stop();
    expect(await attempt).toBeNull();
  }

  async stop(): Promise<void> {
    await this.node?.stop();
    await this.roster.close();
  }
}

export const serve = (...args: ConstructorParameters<typeof ManualProcess>): Promise<ManualProcess> =>
  new ManualProcess(...args).serve();

/** `kept` is a lock that the copy contains, and `last` the last one that was granted anywhere. */
export async function expectNewHistory(process: ManualProcess, kept: Hold, last: Hold): Promise<Hold> {
  const next = await process.lock();
  expect(next.token).toBeGreaterThan(last.token);
  expect(await process.holds(kept)).toBe(false);
  return next;
}

/** The first token after a jump has 14 digits. */
export async function expectRaisedTokens(process: ManualProcess, kept: Hold, last: Hold): Promise<Hold> {
  const next = await process.lock();
  expect(next.token).toBeGreaterThan(Math.max(last.token + 1, 10 ** 13));
  expect(await process.holds(kept)).toBe(true);
  return next;
}

export async function expectSameHistory(process: ManualProcess, last: Hold): Promise<Hold> {
  await eventually(async () => expect(await process.holds(last)).toBe(true));
  const next = await process.lock();
  expect(next.token).toBe(last.token + 1);
  return next;
}
