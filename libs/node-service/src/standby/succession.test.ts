import type { ListedProcess } from '@latchkey/replica';
import { describe, expect, it } from 'vitest';
import { BEAT_MS, DEFER_MS, DEPLOY_MS, ONE_WAY_MS, TAKE_BACK_MS, UNREACHABLE_MS } from './election-times.js';
import type { Stance } from './stance.js';
import { Succession } from './succession.js';

class Process {
  unreached: readonly string[] = [];
  standbys: readonly Process[] = [];
  private readonly own: Pick<ListedProcess, 'id' | 'name' | 'contact' | 'build'>;
  private readonly succession: Succession;

  constructor(name: string, keyId = 'right') {
    const contact = { addresses: [], publicKey: name };
    this.own = {
      id: name,
      name,
      contact,
      build: { version: '0.7.0', maxClusterVersion: 1, keys: [{ id: keyId, check: keyId }] },
    };
    this.succession = new Succession(this.own);
  }

  get listed(): ListedProcess {
    return { ...this.own, ...this.succession.published, unreached: this.unreached, state: 'active', heartbeat: '1' };
  }

  serve({ hasOldSessions }: { hasOldSessions: boolean }): void {
    this.succession.sawOwner(this.own.id, this.listed);
    const [used, none] = [new Set(['right']), new Set<string>()];
    const isRight = this.own.build.keys?.[0]?.id === 'right';
    const keyIds = isRight ? { working: used, failing: none } : { working: none, failing: used };
    this.succession.served(this.own.id, { store: 'sound', clusterVersion: 1, keyIds, hasOldSessions });
  }

  watch({ listed: owner, standbys }: Process, sees: 'link' | 'noLink' | 'vacancy', pausedMs = BEAT_MS): Stance {
    this.succession.sawOwner(owner.id, owner);
    return this.succession.stance({
      self: { ...this.own, state: 'standby' },
      owner,
      live: standbys.map(({ listed }) => ({ ...listed, state: 'standby' })),
      vacancy: sees === 'vacancy' ? 'it has stopped' : null,
      isLinked: sees === 'link',
      isOwnerOverdue: false,
      pausedMs,
      copyOf: null,
    });
  }
}

describe('a laptop that reaches a pair, which cannot reach it, wins a takeover', () => {
  function afterTakeover(): Record<'standby' | 'laptop' | 'otherLaptop', Process> {
    const active = new Process('a');
    const others = { standby: new Process('b'), laptop: new Process('l'), otherLaptop: new Process('m') };
    active.serve({ hasOldSessions: true });
    for (const each of Object.values(others)) each.watch(active, 'link');
    others.laptop.watch(active, 'vacancy');
    others.laptop.serve({ hasOldSessions: false });
    return others;
  }

  it('the standby takes the claim back for its clients, and keeps it', () => {
    const { standby, laptop } = afterTakeover();
    expect(standby.watch(laptop, 'noLink')).toMatchObject({ type: 'offer', isDue: false });
    expect(standby.watch(laptop, 'noLink', TAKE_BACK_MS)).toMatchObject({ type: 'offer', isDue: true });
    standby.serve({ hasOldSessions: false });
    expect(laptop.watch(standby, 'noLink', 60_000)).toEqual({ type: 'follow' });
  });

  it('the standby takes it back from a second laptop that follows the first', () => {
    const { standby, laptop, otherLaptop } = afterTakeover();
    standby.watch(laptop, 'noLink');
    otherLaptop.watch(laptop, 'link');
    otherLaptop.watch(laptop, 'vacancy');
    otherLaptop.serve({ hasOldSessions: false });
    expect(standby.watch(otherLaptop, 'noLink', TAKE_BACK_MS)).toMatchObject({ type: 'offer', isDue: true });
  });

  it('the standby leaves it the claim once most sessions are renewed there', () => {
    const { standby, laptop } = afterTakeover();
    laptop.serve({ hasOldSessions: true });
    expect(standby.watch(laptop, 'noLink', 60_000)).toEqual({ type: 'follow' });
  });

  it('a standby that does reach the winner follows it', () => {
    const { standby, laptop } = afterTakeover();
    expect(standby.watch(laptop, 'link', 60_000)).toEqual({ type: 'follow' });
  });
});

describe('a third process beside a linked pair', () => {
  function processes(): Record<'active' | 'standby' | 'third', Process> {
    const [active, standby, third] = [new Process('a'), new Process('b'), new Process('c')];
    active.serve({ hasOldSessions: true });
    active.standbys = [standby, third];
    standby.watch(active, 'link');
    return { active, standby, third };
  }

  it('leaves a takeover to the standby for a while, if its link works one way only', () => {
    const { active, standby, third } = processes();
    third.watch(active, 'link');
    active.unreached = ['c'];
    expect([third, standby].map((each) => each.watch(active, 'vacancy').type)).toEqual(['follow', 'claim']);
    expect(third.watch(active, 'vacancy', DEFER_MS).type).toBe('offer');
  });

  it('takes over from a paused single process only for a client or after a TTL, if its link works one way only', () => {
    const { active, third } = processes();
    third.watch(active, 'link');
    [active.unreached, active.standbys] = [['c'], [third]];
    expect(third.watch(active, 'vacancy')).toMatchObject({ type: 'offer', isDue: true });
    expect(third.watch(active, 'vacancy', ONE_WAY_MS).type).toBe('claim');
  });

  it('lets a deploy go on if it has no link, but claims nothing while both run', () => {
    const { active, third } = processes();
    const types = [BEAT_MS, UNREACHABLE_MS, DEPLOY_MS].map((pausedMs) => third.watch(active, 'noLink', pausedMs).type);
    expect(types).toEqual(['follow', 'await', 'follow']);
    active.standbys = [third];
    expect(third.watch(active, 'noLink')).toMatchObject({ type: 'offer', isDue: true });
  });
});

it('a process with the wrong key sits out a short pause, and is relieved after each long one', () => {
  const [right, wrong] = [new Process('a'), new Process('b', 'wrong')];
  wrong.standbys = [right];
  for (const _ of [1, 2]) {
    right.serve({ hasOldSessions: false });
    expect(wrong.watch(right, 'link').type).toBe('unfit');
    expect(wrong.watch(right, 'vacancy')).toMatchObject({ type: 'offer', isDue: true });
    expect(wrong.watch(right, 'vacancy', DEFER_MS).type).toBe('claim');
    wrong.serve({ hasOldSessions: true });
    expect(right.watch(wrong, 'link').type).toBe('claim');
  }
});

it.for([
  ['right', [{ id: 'right', check: 'right' }]],
  ['unused', []],
] as const)(
  'learns whether the secrets need the key "%s" of an owner that recorded nothing, like 0.6',
  ([id, keys]) => {
    const wrong = new Process('wrong', 'wrong');
    wrong.watch(new Process('old', id), 'vacancy');
    for (let beat = 0; beat < 2; beat += 1) wrong.serve({ hasOldSessions: true });
    expect(wrong.listed.data?.keys).toEqual(keys);
  },
);
