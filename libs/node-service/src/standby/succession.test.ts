import type { ListedProcess } from '@latchkey/replica';
import { describe, expect, it } from 'vitest';
import {
  BEAT_MS,
  DEFER_MS,
  DEPLOY_MS,
  ONE_WAY_MS,
  TAKE_BACK_MS,
  TRIALS_AFTER_MS,
  UNREACHABLE_MS,
} from '../options/election-times.js';
import type { Stance } from './stance.js';
import { Succession, type Outlook } from './succession.js';

class Process {
  unreached: readonly string[] = [];
  standbys: readonly Process[] = [];
  private readonly own: Pick<ListedProcess, 'id' | 'name' | 'contact' | 'build'>;
  readonly succession: Succession;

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

  watch(
    { listed: owner, standbys }: Process,
    sees: 'link' | 'noLink' | 'vacancy',
    pausedMs = BEAT_MS,
    outlook: Partial<Outlook> = {},
  ): Stance {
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
      ...outlook,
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

function pair(ownersKey = 'right'): Record<'owner' | 'self', Process> {
  const [first, owner, self] = [new Process('first'), new Process('owner', ownersKey), new Process('self')];
  first.serve({ hasOldSessions: true });
  owner.watch(first, 'vacancy');
  owner.serve({ hasOldSessions: true });
  owner.standbys = [self];
  return { owner, self };
}

describe('a new process without a link', () => {
  it('displaces the owner on trial, twice at most', () => {
    const { owner, self } = pair();
    for (const [trial, afterMs] of TRIALS_AFTER_MS.entries()) {
      expect(self.watch(owner, 'noLink', afterMs - 1)).toMatchObject({ isDue: false });
      expect(self.watch(owner, 'noLink', 1)).toMatchObject({ isDue: true });
      expect([self.listed.isOnTrial, self.succession.hasBeenReady]).toEqual([undefined, trial > 0]);
      self.serve({ hasOldSessions: false });
      expect(self.listed.isOnTrial).toBe(true);
    }
    expect(self.watch(owner, 'noLink', DEPLOY_MS).type).toBe('follow');
  });

  it.each([
    ['vacancy', false],
    ['noLink', true],
  ] as const)('has no second trial after %s, with old sessions: %s', (sees, hasOldSessions) => {
    const { owner, self } = pair();
    self.watch(owner, sees);
    self.serve({ hasOldSessions });
    expect(self.watch(owner, 'noLink', DEPLOY_MS).type).toBe('follow');
  });

  it('takes back only a claim that it has lost, and has no trial after that', () => {
    const [rival, self] = [new Process('rival'), new Process('self')];
    rival.serve({ hasOldSessions: false });
    expect(self.listed).toMatchObject({ hasReachedOwner: false });
    expect(self.watch(rival, 'noLink', TAKE_BACK_MS)).toMatchObject({ isDue: false });
    self.serve({ hasOldSessions: false });
    expect(self.watch(rival, 'noLink', TAKE_BACK_MS)).toMatchObject({ isDue: true });
    rival.serve({ hasOldSessions: true });
    expect(self.watch(rival, 'noLink', DEPLOY_MS).type).toBe('follow');
  });

  it.each([
    [{ state: 'active' }, false, true],
    [{ state: 'active' }, true, false],
    [{ state: 'loading' }, false, false],
    [{ state: 'loading', isOnTrial: true }, false, true],
    [{ state: 'stopping', isOnTrial: true }, false, false],
  ] as const)('counts the time against an owner %j, overdue: %s', (traits, isOwnerOverdue, counts) => {
    const { owner, self } = pair();
    self.watch(owner, 'noLink', UNREACHABLE_MS, { owner: { ...owner.listed, ...traits }, isOwnerOverdue });
    expect(self.listed.reachesActive).toBe(!counts);
  });
});

it('counts a vacancy from its first sight, and again after the owner was back', () => {
  const { owner, self } = pair();
  owner.unreached = ['self'];
  const types = (['vacancy', 'vacancy', 'link', 'vacancy'] as const).map(
    (sees) => self.watch(owner, sees, ONE_WAY_MS).type,
  );
  expect(types).toEqual(['offer', 'claim', 'follow', 'offer']);
});

it('is on trial from its load until most sessions are renewed, and not again', () => {
  const { owner, self } = pair();
  expect(self.listed.isOnTrial).toBeUndefined();
  self.watch(owner, 'link');
  const trials = [false, true, false].map((hasOldSessions) => {
    self.serve({ hasOldSessions });
    return self.listed.isOnTrial;
  });
  expect(trials).toEqual([true, undefined, undefined]);
});

it('does not leave a vacancy to the owner, which is listed as a standby again', () => {
  const { owner, self } = pair();
  owner.standbys = [owner, self];
  expect(self.watch(owner, 'vacancy').type).toBe('claim');
});

it('forgets its link and the data when an owner without standbys takes over', () => {
  const { owner, self } = pair();
  self.watch(owner, 'link');
  self.succession.sawOwner('unlisted', null);
  expect(self.succession.published).toEqual({ reachesActive: true, hasReachedOwner: false });
});

it('follows an owner without standbys', () => {
  const { owner, self } = pair();
  self.succession.sawOwner('unlisted', null);
  owner.standbys = [new Process('other')];
  expect(self.watch(owner, 'noLink', BEAT_MS, { owner: null }).type).toBe('follow');
});

it.each([
  ['owner', 'claim'],
  ['first', 'follow'],
])('rescues a store only with its latest state: that of "%s"', (copyOf, type) => {
  const { owner, self } = pair();
  expect(self.watch(owner, 'link', BEAT_MS, { owner: { ...owner.listed, damage: 'noCopy' }, copyOf }).type).toBe(type);
});

describe('an owner with the wrong key', () => {
  it.each([
    [{}, 'claim'],
    [{ connectProblem: 'refused' }, 'follow'],
    [{ state: 'stopping' }, 'follow'],
  ] as const)('and a standby %j: %s', (traits, type) => {
    const { owner, self } = pair('wrong');
    const standby: ListedProcess = { ...self.listed, state: 'standby' };
    expect(
      self.watch(owner, 'link', BEAT_MS, {
        live: [
          { ...standby, id: 'other' },
          { ...standby, ...traits },
        ],
      }).type,
    ).toBe(type);
  });

  it.each([
    ['link', 'follow'],
    ['vacancy', 'claim'],
  ] as const)('and a standby that has claimed on a %s, and failed to load: %s', (sees, type) => {
    const { owner, self } = pair('wrong');
    self.watch(owner, 'link');
    self.watch(owner, sees);
    self.succession.sawOwner('self', self.listed);
    expect(self.watch(owner, 'link').type).toBe(type);
  });

  it('knows who has the right one, also before it has tried the secrets', () => {
    const { owner, self } = pair('wrong');
    owner.succession.served('owner', { store: 'sound', clusterVersion: 1, keyIds: null, hasOldSessions: false });
    self.watch(owner, 'link');
    const needs = (one: Process, other: Process): boolean => one.succession.hasMissingKey(other.listed);
    expect([needs(owner, self), needs(owner, owner), needs(self, self), needs(new Process('new'), self)]).toEqual([
      true,
      false,
      false,
      false,
    ]);
  });
});
