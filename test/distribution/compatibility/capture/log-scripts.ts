// Short logs that reach each rule of the state machine's `migrations/rules.ts`. Real workloads miss many of them.
import { BatchGroup } from '../../../../libs/state-machine/src/codec/batch-group.js';
import { encodeCommandBatch } from '../../../../libs/state-machine/src/codec/command-batch-codec.js';
import type { Command, CommandOrigin } from '../../../../libs/state-machine/src/commands.js';
import { SECRET_MARKER } from '../../../../libs/state-machine/src/config/secret-marker.js';
import { BEHAVIOURS, type Behaviour } from '../../../../libs/state-machine/src/migrations/behaviour-flags.js';
import type { ApplyResult } from '../../../../libs/state-machine/src/state-machine-api.js';
import { del, enter, grant, leave, put, revoke } from '../../../../libs/state-machine/src/test-support/commands.js';
import { APP, joining, reading, starting } from '../../../../libs/state-machine/src/test-support/fleet.js';
import { lockEnter } from '../../../../libs/state-machine/src/test-support/lock-commands.js';
import { role } from '../../../../libs/state-machine/src/test-support/secured-machine.js';
import { CHANGE, StagedFleet, stillStarting } from '../../../../libs/state-machine/src/test-support/staged-fleet.js';

/** Keeps the commands of its entries. Its own state only tells a script which ids and instances to name. */
class Recorder extends StagedFleet {
  readonly commands: Uint8Array[] = [];

  override apply(origin: CommandOrigin, commands: readonly Command[]): ApplyResult {
    this.commands.push(encodeCommandBatch({ origin, commands }, this.behaviour));
    return super.apply(origin, commands);
  }

  raise(version: Behaviour): void {
    this.behaviour = BEHAVIOURS.clusterVersion;
    this.run({ type: 'clusterUpdate', version, quotaBytes: 0 });
    this.behaviour = version;
  }
}

type Script = (log: Recorder, newest: Behaviour) => void;

const VERSIONS: readonly Behaviour[] = [...new Set(Object.values(BEHAVIOURS))];

const change = (values: Parameters<typeof starting>[0], comment: string = ''): Command => ({
  ...starting(values, [], { comment }),
  type: 'configChange',
});

function writeAndLock(log: Recorder): void {
  log.run(put(`${APP}plain`, '1'), put(`${APP}secret`, `${SECRET_MARKER}sealed`));
  log.withKey('retried', put(`${APP}secret`, '"plain"'));
  log.run(grant(1), grant(2), enter('x', 1), enter('x', 2));
  log.run(leave('x', 1));
}

const SCRIPTS_OF_EVERY_VERSION: Readonly<Record<string, Script>> = {
  'writes and locks': writeAndLock,
  'a raise, and entries that were proposed before it': (log, newest) => {
    const { behaviour } = log;
    log.run(put(`${APP}early`, '1'));
    log.raise(newest);
    log.behaviour = behaviour;
    writeAndLock(log);
  },
  'a raise by one version': (log, newest) => {
    log.run(put(`${APP}early`, '1'));
    if (log.behaviour > BEHAVIOURS.base) {
      log.run(change({ kept: '1', edited: '1', deleted: '1' }, '[sync app.yaml] deploy'));
      log.run(change({ edited: '2', deleted: null }, 'incident'));
    }
    log.raise(VERSIONS.find((version) => version > log.behaviour) ?? newest);
    log.run(change({ kept: '2' }));
  },
};

const SCRIPTS_OF_FLEETS: Readonly<Record<string, Script>> = {
  'a request for 65 locks': (log) => {
    log.run(grant(1), lockEnter(Array.from({ length: 65 }, (_, at) => `lock-${at}`).join(' '), 1));
  },
  'two batches in one entry': (log) => {
    const group = new BatchGroup();
    for (const name of ['a', 'b']) group.add({ origin: { type: 'none' }, commands: [put(name, '')] });
    log.commands.push(group.take(log.behaviour));
  },
  'a hand edit of a synced setting': (log) => {
    const sync = starting({ synced: '1' });
    const stamp = { form: 'file', fingerprint: 'print', isExclusive: false } as const;
    log.run({
      ...sync,
      type: 'syncCommit',
      writes: sync.writes.map((write) => ({ ...write, stamp })),
      source: 'git',
      formerSource: 'git',
      namespaces: [{ prefix: APP, fileName: 'app.yaml', comment: '', serial: 0, marks: [] }],
      layers: [],
      checkedRevision: log.state.revision,
      rollout: null,
    });
    log.run(change({ synced: '2' }));
  },
  'a rejection by an identity': (log) => {
    log.secure().as('a', ...joining(1));
    log.as('deploy', starting(CHANGE));
    log.as('a', log.reporting(1, 'rejected', 'too high'));
  },
  'a reader that has lost its grant': (log) => {
    log.secure().as('a', ...joining(1));
    log.as('b', ...joining(2));
    log.run(role('delete', 'b'));
    log.as('deploy', starting(CHANGE));
  },
  'an instance that joins a roll-out': (log) => {
    log.join(1).bake([1]);
    log.run(...joining(2));
  },
  'an instance that is still starting': (log) => {
    log.run(...stillStarting(1), ...joining(2));
    log.bake([1]);
  },
  'a canary that shuts down': (log) => {
    log.join(1).bake([1]);
    log.run(revoke(1));
    log.run(log.advancing());
  },
  'a canary whose session expires': (log) => {
    log.join(2).bake([1]);
    log.run(log.expiring(1));
  },
  // Only a vacancy makes an abort name an ended session, so the entry that leaves it is always of a version that has them.
  'a vacancy that is given up': (log) => {
    const { behaviour } = log.join(1).bake([1]);
    log.behaviour = BEHAVIOURS.plans;
    log.run(revoke(1));
    log.behaviour = behaviour;
    log.run(log.advancing());
  },
  'a check with findings': (log) => {
    log.join(1).run(starting({ ...CHANGE, 'unread/max': '1' }, [1]));
    log.pass();
  },
  'two identities and one canary': (log) => {
    log.secure().as('a', ...joining(1));
    log.as('b', ...joining(2));
    log.bake([1]).pass();
  },
  'the deletion of a key that only a roll-out has': (log) => {
    log.join(1).bake([1]);
    log.run(del(`${APP}limits/max`));
  },
  'a reader that closes': (log) => {
    log.join(2).bake([1]);
    log.run(reading(1, null));
  },
};

/** Runs each script under each cluster version up to `newest`, and returns its commands in hexadecimal. */
export function runScripts(newest: Behaviour): [name: string, commands: string[]][] {
  return VERSIONS.filter((version) => version <= newest).flatMap((version) => {
    const scripts = { ...SCRIPTS_OF_EVERY_VERSION, ...(version >= BEHAVIOURS.fleet && SCRIPTS_OF_FLEETS) };
    return Object.entries(scripts).map(([name, script]): [string, string[]] => {
      const log = new Recorder();
      if (version === BEHAVIOURS.base) log.behaviour = version;
      else log.raise(version);
      script(log, newest);
      return [`${name}, at version ${version}`, log.commands.map((bytes) => Buffer.from(bytes).toString('hex'))];
    });
  });
}
