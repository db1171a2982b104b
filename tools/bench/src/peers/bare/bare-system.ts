import type { Socket } from 'node:net';
import { join } from 'node:path';
import { freePorts } from '../../../../../test/support/launcher/free-ports.js';
import { waitFor } from '../../../../../test/support/wait-for.js';
import { MEMBER_COUNT, MemberGroup } from '../member-group.js';
import type { Client, Cluster, System } from '../system.js';
import { BARE_MEMBER_COMMAND, type BareMemberPlace } from './bare-member.js';
import { connectedTo, frameOf, GET, PUT, readFrames, writeFrame } from './frames.js';

/**
 * The limit in Node: three processes that only take puts over TCP, batch them, write them with `O_DSYNC` and respond on a majority.
 * They have no elections, recovery, history, sessions or validation.
 */
export const bareSystem: System = {
  name: 'bare',
  title: 'The limit in Node',
  abilities: ['put'],
  missing: () => (process.platform === 'linux' ? null : 'Linux'),
  version: async () => process.version,
  create: async (directory) => bareCluster(directory, await freePorts(MEMBER_COUNT)),
};

function bareCluster(directory: string, ports: readonly number[]): Cluster {
  const [leaderPort = 0, ...followerPorts] = ports;
  const plans = ports.map((port, index) => {
    const id = `m${index + 1}`;
    const place: BareMemberPlace = {
      file: join(directory, id, 'log'),
      port,
      followerPorts: index === 0 ? followerPorts : [],
    };
    return {
      id,
      command: process.execPath,
      arguments: [process.argv[1] ?? '', BARE_MEMBER_COMMAND, JSON.stringify(place)],
    };
  });
  const group = new MemberGroup(directory, plans);
  return {
    start: () => group.revive(),
    members: () => group.running(),
    connect: async () => bareClient(await waitFor('the leader', () => connectedTo(leaderPort))),
    settledLeader: async () => group.running()[0] ?? Promise.reject(new Error('the members have ended')),
    revive: () => group.revive(),
    halt: () => group.halt(),
    stop: () => group.kill(),
  };
}

function bareClient(socket: Socket): Client {
  const awaited: ((response: Buffer) => void)[] = [];
  readFrames(socket, (response) => awaited.shift()?.(response));
  const call = (type: number, key: string, ...value: Uint8Array[]): Promise<Buffer> =>
    new Promise((resolve) => {
      awaited.push(resolve);
      writeFrame(socket, frameOf([Buffer.of(type, key.length), Buffer.from(key, 'latin1'), ...value]));
    });
  const put = (key: string, value: Uint8Array): Promise<Buffer> => call(PUT, key, value);
  const unsupported = (): Promise<never> => Promise.reject(new Error('this system only takes puts'));
  return {
    put,
    insert: put,
    get: (key) => call(GET, key),
    acquire: unsupported,
    prepareLocks: unsupported,
    watch: unsupported,
    close: async () => void socket.destroy(),
  };
}
