import type { ConfigNote, ConfigWarning } from '@latchkey/contracts';
import type { ConfigSchemas } from '../../../server/src/api/responses/config.schemas.js';
import type { KvSchemas } from '../../../server/src/api/responses/kv.schemas.js';
import { request } from '../api/request.js';
import { namespaceRoute, textOf } from '../config/settings-api.js';
import type { Edit } from './edit.js';
import type { Plan } from './plan-view.js';
import { inputOf } from './typed-input.js';

/** The node's limit, checked here so that a wrongly chosen file is not read into memory. */
const MAX_FILE_BYTES = 1_536 * 1024;
const KEYS_PER_PAGE = 10_000;

export type ImportOptions = {
  /** Empty: by the file's name. */
  readonly format: string;
  /** Numbers with commas between them. */
  readonly documents: string;
  /** Objects below this many levels stay whole. Empty: no limit. */
  readonly depth: string;
  readonly prune: boolean;
  readonly secret: boolean;
};

/** What importing a file would change. The edits of secrets have no text, because the node does not return it. */
export type ImportPlan = {
  readonly fields: object;
  readonly edits: readonly Edit[];
  readonly warnings: readonly ConfigWarning[];
  readonly notes: readonly ConfigNote[];
};

type Imported = ConfigSchemas['ImportNamespaceResponse'];

const postImport = (namespace: string, fields: object): Promise<Imported> =>
  request(`${namespaceRoute(namespace)}/-/import`, { method: 'POST', body: JSON.stringify(fields) });

/** The node parses the file, so the page reads it exactly as the CLI does. */
export async function planImport(namespace: string, file: File, options: ImportOptions): Promise<ImportPlan> {
  const { format, documents, depth, prune, secret } = options;
  if (file.size > MAX_FILE_BYTES) throw new Error(`${file.name} is larger than 1.5 MiB, the limit of an import.`);
  if (!/^\s*(\d+\s*(,\s*\d+\s*)*)?$/.test(documents)) throw new Error('Give the documents as numbers, such as 1,3.');
  if (!/^\s*([1-9]\d*\s*)?$/.test(depth)) throw new Error('Give the depth as a number from 1 up.');
  const bytes = new Uint8Array(await file.arrayBuffer());
  return planOf(namespace, {
    contentBase64: btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join('')),
    fileName: file.name,
    format: format === '' ? undefined : format,
    documents: documents.trim() === '' ? undefined : documents.split(',').map(Number),
    depth: depth.trim() === '' ? undefined : Number(depth),
    prune,
    secret,
  });
}

async function planOf(namespace: string, fields: object): Promise<ImportPlan> {
  // Read first: if a setting changes in between, its edit has an old revision, and the node refuses it.
  const { asOf, revisions } = await revisionsOf(namespace);
  const {
    changes,
    warningDetails: warnings = [],
    notes = [],
  } = await postImport(namespace, { ...fields, dryRun: true });
  const edits = changes.map(({ key, type, before, after, secret: isSecret = false, storedPlain = false }): Edit => {
    // A draft would write the mask in place of the file's value.
    const secret = (isSecret && !storedPlain) || JSON.stringify(after ?? null).includes('"********"');
    const wasSecret = secret && before === '********';
    const json = type === 'added' || wasSecret ? null : textOf({ value: before });
    const input = secret ? ({ type: 'text', text: '' } as const) : inputOf(textOf({ value: after }));
    const base = { revision: revisions.get(key) ?? 0, asOf, json, secret: wasSecret };
    return { key, base, input: type === 'removed' ? null : input, secret };
  });
  return { fields, edits, warnings, notes };
}

export async function askAboutImport(namespace: string, { fields }: ImportPlan, timeoutMs: number): Promise<Plan> {
  const {
    warningDetails = [],
    instances = [],
    accepted = false,
  } = await postImport(namespace, { ...fields, dryRun: true, check: true, timeoutMs });
  return { warnings: warningDetails, instances, accepted };
}

/** Only a transaction can page through a namespace of any size. */
async function revisionsOf(namespace: string): Promise<{ asOf: number; revisions: ReadonlyMap<string, number> }> {
  const prefix = `config/${namespace}/`;
  const revisions = new Map<string, number>();
  let asOf = Infinity;
  for (let from: string | null = prefix; from !== null;) {
    // "0" follows "/".
    const range: object = { op: 'range', from, to: `config/${namespace}0`, limit: KEYS_PER_PAGE, keysOnly: true };
    const { responses } = await request<{ responses: [KvSchemas['KeyList']] }>('txn', {
      method: 'POST',
      body: JSON.stringify({ success: [range] }),
    });
    const [{ records, more, revision }] = responses;
    for (const { key, modRevision } of records) revisions.set(key.slice(prefix.length), modRevision);
    asOf = Math.min(asOf, revision);
    from = more ? `${records.at(-1)?.key}\0` : null;
  }
  return { asOf, revisions };
}

/** For a file with secrets, which cannot become a draft. An import takes no precondition, so the plan is compared once more. */
export async function importDirectly(namespace: string, plan: ImportPlan, options: object): Promise<Imported> {
  const outline = ({ edits }: ImportPlan): string => JSON.stringify(edits.map(({ key, base }) => [key, base.revision]));
  if (outline(await planOf(namespace, plan.fields)) !== outline(plan))
    throw new Error('The namespace has changed, so nothing was done. Review the updated list and import again.');
  return postImport(namespace, { ...plan.fields, ...options });
}
