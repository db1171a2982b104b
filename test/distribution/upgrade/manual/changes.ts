// The blocks of the previous release's manual that do not work as they are printed, by page and line of the opening fence.

/** A replacement in the text of a block. */
type Edit = readonly [from: string | RegExp, to: string];

interface Failure {
  /** The section of the upgrade page that has the step. */
  readonly heading: string;
  /** Matches what the block prints, and the symptom in that section. */
  readonly error: RegExp;
  /** The step, with which the block must work. */
  readonly edit: Edit;
}

interface OtherOutput {
  readonly reason: string;
  readonly edit: Edit;
}

export const UPGRADE_PAGE = 'docs/operate/upgrade-to-2.md';

const REFUSED = {
  heading: 'A bad setting is refused',
  error: /nothing was written: .* To write it anyway, use --force/,
  edit: ['config set', 'config set --force'],
} as const;
const NOT_REVEALED = { heading: 'A secret needs `reveal`', error: /--reveal prints its value/ };

export const FAILURES: Readonly<Record<string, Failure>> = {
  'docs/guide/configuration/files.md:86': {
    ...NOT_REVEALED,
    edit: ['get payments-eu/db/password |', 'list payments-eu |'],
  },
  'docs/guide/configuration/secrets.md:15': {
    ...NOT_REVEALED,
    // The first command has succeeded, and must not run again.
    edit: [/.*\nlatchkey config get/, 'latchkey config get --reveal'],
  },
  'docs/guide/configuration/settings.md:54': REFUSED,
  'docs/guide/configuration/status.md:75': REFUSED,
  'docs/operate/leaked-secret.md:37': {
    heading: NOT_REVEALED.heading,
    error: /or has become one.*config diff --reveal/,
    edit: ['kv get config/payments/db/password --revision 2', 'config diff payments --from 2 --reveal'],
  },
  'docs/reference/configuration/secrets.md:24': {
    heading: 'A secret is written by its own key',
    error: /is a secret, or was one; write it under that key with --secret/,
    edit: [`,"password":"new"}'`, `}'\necho new | latchkey config set payments/db/password --secret`],
  },
  'docs/reference/configuration/warnings.md:38': REFUSED,
};

const AFTER_STEP = 'Shows the output of a command that has been replaced.';
const MINUTES = 'Minutes are written as "min".';

/** No command here has another effect than its page says, except one that the page shows as refused. */
export const OTHER_OUTPUTS: Readonly<Record<string, OtherOutput>> = {
  'docs/guide/configuration/rollouts.md:103': { reason: MINUTES, edit: ['10 m', '10 min'] },
  'docs/guide/configuration/secrets.md:20': { reason: AFTER_STEP, edit: [/.*\n\*+/, 'correct-horse'] },
  'docs/guide/locks/timed.md:93': { reason: MINUTES, edit: ['5 m', '5 min'] },
  'docs/operate/leaked-secret.md:41': { reason: AFTER_STEP, edit: ['"correct-horse"', '…correct-horse…'] },
  'docs/operate/quota.md:62': {
    reason: 'A lock is granted within a margin above the quota.',
    edit: ['latchkey lock nightly', 'latchkey lock nightly -- true && latchkey once nightly'],
  },
  'docs/operate/restore.md:55': {
    reason: 'The caution was about releases that are no longer supported.',
    edit: ['fencing tokens can fall if these nodes run a release before 0.8, or with …\n', ''],
  },
  'docs/operate/storage.md:56': { reason: 'The store has one more file.', edit: ['state.mdb', 'origin-…\nstate.mdb'] },
  'docs/reference/client-behaviour.md:166': {
    reason: 'A write asks the validator before it is stored.',
    edit: ['validate', 'validate,validate'],
  },
  'docs/reference/configuration/secrets.md:29': { reason: AFTER_STEP, edit: ['password  3', 'password  4'] },
  'docs/reference/configuration/secrets.md:60': {
    reason: 'The step above takes one more revision.',
    edit: ['revision 4', 'revision 5'],
  },
  'docs/start/install.md:58': { reason: 'Prints the version.', edit: ['1.', '2.'] },
};
