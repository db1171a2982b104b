const SECRET_BOX = '“Store all values as secrets”';

/** Whole phrases, so that a key that looks like a flag stays as it is. A test finds those that are missing. */
const TERMS: readonly (readonly [RegExp, string])[] = [
  [/ To write it anyway, use --force \(force: true\)/g, ''],
  [/\. To skip the check, use --force \(force: true\)/g, ''],
  [/with --replace \(replace: true\)/g, 'with “Replace the keys below” in the review'],
  [/with --secret \(secret: true\), or with --no-secret \(secret: false\) to store plain text/g, 'as a secret'],
  [
    /use "config set --secret"; or import a file of secrets with --secret \(secret: true\)/g,
    `edit it on its page; or import a file of secrets with ${SECRET_BOX}`,
  ],
  [/If that is meant, use "config set --secret"/g, 'If that is meant, edit it on its page'],
  [/Export with --reveal, store them first with --secret,/g, 'Add them as secrets first,'],
  [/write the real value with --secret \(secret: true\)/g, 'write the real value as a secret'],
  [/store it with --secret too/g, 'store it as a secret too'],
  [
    /with "latchkey config set .*? <value>", without that value or with --secret/g,
    'with a secret, or with another value',
  ],
  [/run "latchkey config purge .*?"/g, 'choose “Purge history” on its page'],
  [/use --format flagd/g, 'choose the format flagd'],
  [
    /without --format flagd; --prune deletes such settings/g,
    'without the format flagd; “Delete the settings that the file lacks” removes it',
  ],
  [/\(--documents (1|1,2)\)/g, '($1 under “YAML documents”)'],
  [/import with --depth (\d+)/g, 'import with $1 under “Depth of keys”'],
  [/first store it with config set --string/g, 'first add it as text'],
  [/--prefix \(rollbackAll\) restores/g, 'a rollback of the namespace restores'],
  [
    /To undo all of it: latchkey config undo .*? --all/g,
    'To undo all of it, choose “Undo all” in the dialog of one of its changes',
  ],
  [/To undo that one: latchkey config undo .*? --revision (\d+) --all/g, 'Undo its change first, at revision $1'],
  [
    /To take each back as far: latchkey config rollback <namespace> --to (\d+)/g,
    'Roll each namespace back to revision $1',
  ],
  [/, with its --revision and --all/g, ', with all of its settings'],
  [/add --prefix \(rollbackAll with prefix\)/g, 'roll back the namespace'],
  [/\. If only this part is meant, add --partial \(partial: true\)/g, ''],
  [/read its past with "config history --reveal" .*?\(reveal: true\)/g, 'reveal its past in its history'],
  [/give its --revision/g, 'undo that change'],
  [/, and repeat this with --revision \d+/g, ', and repeat this'],
  [/add --revision (\d+)/g, 'undo revision $1'],
  [/each step with --revision,/g, 'each step,'],
  [/Stop it with "latchkey rollout abort .*?"/g, 'Abort it on its Roll-outs tab'],
  [/one of those with --all/g, 'one of those with all of its settings'],
  [
    /Undo a secret by its key, as in "latchkey config undo .*?"\. "config rollback"/g,
    'Undo a secret on its own. A rollback of the namespace',
  ],
];

/** The node words its advice for the CLI. This names the page's controls instead. */
export const inPageTerms = (message: string): string =>
  TERMS.reduce((text, [phrase, replacement]) => text.replace(phrase, replacement), message);
