const STANCE = { file: 'libs/node-service/src/standby/stance.ts' };
const SUCCESSION = { file: 'libs/node-service/src/standby/succession.ts' };
const ELECTION = { file: 'libs/node-service/src/standby/election.ts' };

/** Takeovers that make things worse. */
export const TAKEOVER_MUTANTS = [
  {
    id: 'unfit-process-is-ready',
    breaks: 'a deploy with the wrong encryption key finishes',
    ...STANCE,
    find: 'if (flaw !== null)',
    replace: 'if (false)',
  },
  {
    id: 'unfit-process-wins-a-takeover',
    breaks: 'a process with the wrong key, or a laptop, gets ahead of a fit standby',
    ...STANCE,
    find: 'standbys.some(isAwaited)',
    replace: 'false',
  },
  {
    id: 'unfit-owner-kept',
    breaks: 'secrets stay unreadable beside a standby that has their key',
    ...STANCE,
    find: "owner.state === 'active' && situation.mayRelieve",
    replace: 'false',
  },
  {
    id: 'only-copy-replaced',
    breaks: 'a pause of the process with the only good copy causes a takeover',
    ...STANCE,
    find: "owner?.damage === 'hasCopy'",
    replace: 'false',
    tests: ['test/raft/simulation/standbys.system.test.ts', '--testNamePattern=must not take over'],
    undoes: { release: '0.7.0', fix: 'ended the only good copy of the data' },
  },
  {
    id: 'former-state-discarded',
    breaks: 'a takeover that finds the store corrupt ends the only good copy',
    ...ELECTION,
    find: 'this.former = candidacy;',
    replace: 'void candidacy.node.stop();',
    tests: ['test/raft/simulation/standbys.system.test.ts', '--testNamePattern=must not take over'],
    undoes: { release: '0.7.0', fix: 'ended the only good copy of the data' },
  },
  {
    id: 'stranger-claims-without-clients',
    breaks: 'an idle laptop displaces the active process',
    ...ELECTION,
    find: ' && host.hasWaitingClients()',
    replace: '',
  },
  {
    id: 'stranger-displaces-a-pair',
    breaks: 'a laptop displaces processes that reach each other',
    ...STANCE,
    find: 'linkedCount > standbys.length - linkedCount',
    replace: 'false',
  },
  {
    id: 'claim-not-taken-back',
    breaks: 'a laptop keeps the claim, and every service loses its locks',
    ...STANCE,
    find: 'if (situation.mayTakeBack)',
    replace: 'if (false)',
  },
  {
    id: 'unlinked-processes-fight',
    breaks: 'processes that cannot reach each other take over in turn',
    ...SUCCESSION,
    find: 'this.trialsAfterMs.slice(1)',
    replace: 'this.trialsAfterMs',
  },
  {
    id: 'unlinked-process-blocks-a-deploy',
    breaks: 'a new process that cannot reach the old one never becomes ready',
    ...STANCE,
    find: 'trialAfterMs === null',
    replace: 'true',
  },
  {
    id: 'one-way-link-wins-a-takeover',
    breaks: 'a laptop on a VPN takes over ahead of a standby that the clients reach',
    ...STANCE,
    tests: ['libs/node-service/src/standby/succession.test.ts'],
    find: 'isUnreached(other, owner) !== isUnreached(self, owner)',
    replace: 'false',
  },
];
