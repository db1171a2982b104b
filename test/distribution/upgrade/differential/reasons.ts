import type { Finding } from './comparison.js';

export type Reason = { readonly why: string; readonly matches: (finding: Finding) => boolean };

const says = (outcome: unknown, pattern: RegExp): boolean => pattern.test(JSON.stringify(outcome) ?? '');
const SECRET_REFUSAL =
  /is a secret[,;]|is the mask of a secret|holds a secret;|(includes|would delete|would hide|would replace) (a|the) secret|only a placeholder for secrets|is a part of its key|would not be stored as text/;
const SECRET_REMARK =
  /kept secret|keeps its value, and the object|deletes the secret|from a secret to plain text|named like a secret|was a secret before|a secret in |secrets in plain text/;

const SECRET_REASONS: readonly Reason[] = [
  {
    why: 'a call that would change a secret, or read its mask, is refused, and a list has that error in place of the mask',
    matches: ({ outcomes }) => says([outcomes.newer.result, outcomes.newer.error], SECRET_REFUSAL),
  },
  {
    why: 'a secret stays as it is, or stays secret, where a warning or a note told of its loss',
    matches: ({ outcomes: { older, newer } }) =>
      says(newer.result, /not changed; a secret/) || says([older.result, older.error], SECRET_REMARK),
  },
  {
    why: 'a revealed export lists its secrets',
    matches: ({ call, outcomes }) =>
      says(outcomes.newer.result, /latchkey:secrets/) || says(call, /import.*export.*"reveal":true/),
  },
  {
    why: 'the plain past of a secret is encrypted',
    matches: ({ call, outcomes: { newer }, program }) =>
      says(call, /history|diff|revision|finalState/i) &&
      says(program, /secret/) &&
      says(newer.result, /"secret":true|\*{8}|<ciphertext>/),
  },
  { why: 'a purge of an unknown name fails', matches: ({ outcomes }) => says(outcomes.newer, /nothing was purged: /) },
  {
    why: '--secret stores text',
    matches: ({ call, path }) => says(call, /"set".*"--secret"/) && path[0] === 'settings',
  },
];

const isCallOf = ({ call }: Finding, pattern: RegExp): boolean =>
  pattern.test(call.name) || (/^(cli|http)$/.test(call.name) && says(call, pattern));
/** The HTTP API and the CLI give an error as a result. */
const isRefused = ({ outcomes: { newer } }: Finding, pattern: RegExp): boolean =>
  says([newer.result, newer.error], pattern);

const HALF_JOB_REASONS: readonly Reason[] = [
  {
    why: 'an export or a rollback of an unknown name fails',
    matches: (finding) =>
      says(finding.call, /export|rollback/) &&
      isRefused(finding, /no settings under \S+, now or in the history|has no setting and no history, so nothing/),
  },
  {
    why: 'an undo of an undo, or a rollback that leaves a changed key below or above, is refused',
    matches: (finding) =>
      (isCallOf(finding, /undo/) && isRefused(finding, /took back an earlier one; nothing was undone/)) ||
      (isCallOf(finding, /rollback$/) && isRefused(finding, /nothing was changed: .*changed since.*add --partial/)),
  },
  {
    why: 'the deletion of a section says that its keys remain',
    matches: ({ older, newer }) => says(older, /override it/) && says(newer, /delete each by its own key/),
  },
  {
    why: 'the notes NOT_RESTORED and NOTHING_TO_RESTORE are gone',
    matches: ({ call, path, older }) =>
      /rollback/.test(call.name) &&
      path.at(-1) === 'notes' &&
      says(older, /^\{"code":"NOT(_RESTORED|HING_TO_RESTORE)"/),
  },
];

const HOLDER_REASON: Reason = {
  why: 'the message of a LockHeldError leaves the holder to its field',
  matches: ({ path, older, newer }) =>
    path.at(-1) === 'message' &&
    says(older, /is held by .*fencing token/) &&
    says(newer, /is held by another (client|caller of this client)"$/),
};

/** The intended differences between the previous release and this build. Each has its line in the changelog. */
export const REASONS: readonly Reason[] = [...SECRET_REASONS, ...HALF_JOB_REASONS, HOLDER_REASON];
