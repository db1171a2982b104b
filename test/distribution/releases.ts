// The releases and their formats. The tests of compatibility and upgrades derive their cases from these two lists.
import { isDeepStrictEqual } from 'node:util';

type Versioned = { readonly version: string };

/** Oldest first. */
export const COMMITS: Readonly<Record<string, string>> = {
  '0.1.0': 'a288f5fbb789a509956c949930317fcbe879098c',
  '0.2.0': '5d110d5b851a89214b46280b668f0133492a28fc',
  '0.3.0': 'b8a67b632a7bb10da51dfcbcc8101a59b4b0c054',
  '0.4.0': '13430cb76e439f26e2f9d3c48be5ade80cf8d289',
  '0.5.0': 'd50668a02deb2c34ecabe3e4656e60d2297e8a4d',
  '0.6.0': '446c258f5788a54afcbf2df166434ca2a294be09',
  '0.7.0': '6cccf77501644bde9ed7a99895e274f3b42a18f1',
  '0.8.0': 'a4ec1580171af7df02e9069070561b8e289175d9',
  '0.9.0': '50ce336f184c6b30920830fb3a172f4b6208bb87',
  '1.0.0': 'fb933b6a267ea378a004e2c8b08657241e2e1718',
};
export const VERSIONS: readonly string[] = Object.keys(COMMITS);

/**
 * The newest format of each kind that a release series writes. Never edit the entry of a released series: a new format needs a
 * new minor version, so that operators can tell from `--version` and `status` which nodes are compatible.
 */
export const FORMATS: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  '0.1': {
    behaviour: 4,
    stateRows: 2,
    logEntries: 1,
    postgresStore: 10,
    backup: 1,
    clusterJson: 1,
    clientWire: 2,
    peerProtocol: 6,
    peerFrames: 4,
  },
  '0.2': {
    behaviour: 5,
    stateRows: 2,
    logEntries: 1,
    postgresStore: 11,
    embeddedStore: 1,
    backup: 1,
    clusterJson: 1,
    clientWire: 2,
    peerProtocol: 7,
    peerFrames: 4,
  },
  '0.3': {
    behaviour: 6,
    stateRows: 2,
    logEntries: 1,
    postgresStore: 12,
    embeddedStore: 2,
    backup: 1,
    clusterJson: 1,
    clientWire: 2,
    peerProtocol: 8,
    peerFrames: 4,
  },
  '0.4': {
    behaviour: 7,
    stateRows: 2,
    logEntries: 1,
    postgresStore: 13,
    embeddedStore: 3,
    backup: 1,
    clusterJson: 1,
    clientWire: 2,
    peerProtocol: 9,
    peerFrames: 4,
  },
  '0.5': {
    behaviour: 7,
    stateRows: 2,
    logEntries: 1,
    postgresStore: 13,
    embeddedStore: 3,
    backup: 1,
    clusterJson: 1,
    clientWire: 2,
    peerProtocol: 9,
    peerFrames: 4,
  },
  '0.6': {
    behaviour: 8,
    stateRows: 2,
    logEntries: 1,
    postgresStore: 14,
    embeddedStore: 4,
    backup: 1,
    clusterJson: 1,
    clientWire: 2,
    peerProtocol: 10,
    peerFrames: 4,
  },
  '0.7': {
    behaviour: 9,
    stateRows: 3,
    logEntries: 1,
    postgresStore: 15,
    embeddedStore: 5,
    backup: 1,
    clusterJson: 1,
    clientWire: 2,
    peerProtocol: 11,
    peerFrames: 4,
  },
  '0.8': {
    behaviour: 9,
    stateRows: 3,
    logEntries: 1,
    postgresStore: 15,
    embeddedStore: 5,
    backup: 1,
    clusterJson: 1,
    clientWire: 2,
    peerProtocol: 11,
    peerFrames: 4,
  },
  '0.9': {
    behaviour: 9,
    stateRows: 3,
    logEntries: 1,
    postgresStore: 15,
    embeddedStore: 5,
    backup: 1,
    clusterJson: 1,
    clientWire: 2,
    peerProtocol: 11,
    peerFrames: 4,
  },
  '1.0': {
    behaviour: 9,
    stateRows: 3,
    logEntries: 1,
    postgresStore: 15,
    embeddedStore: 5,
    backup: 1,
    clusterJson: 1,
    clientWire: 2,
    peerProtocol: 11,
    peerFrames: 4,
  },
  '2.0': {
    behaviour: 10,
    stateRows: 3,
    logEntries: 1,
    postgresStore: 16,
    embeddedStore: 6,
    backup: 1,
    clusterJson: 1,
    clientWire: 2,
    peerProtocol: 12,
    peerFrames: 4,
  },
};

export const seriesOf = (version: string): string => version.split('.', 2).join('.');

/** The newest cluster version that the release supports. */
export function clusterVersionOf({ version }: Versioned): number {
  const behaviour = FORMATS[seriesOf(version)]?.['behaviour'];
  if (behaviour === undefined) throw new Error(`${version} has no entry in FORMATS`);
  return behaviour;
}

/** Compares by number: as text, 0.10.0 would come before 0.3.0. */
export function isAtLeast({ version }: Versioned, least: string): boolean {
  return version.localeCompare(least, 'en', { numeric: true }) >= 0;
}

/** The gate builds and runs only this release. */
export function isPrevious({ version }: Versioned, versions = VERSIONS): boolean {
  return version === versions.at(-1);
}

/** The gate starts nodes only on the data of these releases, so a release with unchanged formats replaces its predecessor. */
export function isLastOfItsFormats({ version }: Versioned, versions = VERSIONS): boolean {
  return (
    version === versions.findLast((other) => isDeepStrictEqual(FORMATS[seriesOf(other)], FORMATS[seriesOf(version)]))
  );
}
