import { TEXT, type Codec } from '../auth/auth-codec.js';
import { decodeList } from '../codec/fields.js';
import type { LeaseId } from '../ids.js';
import { RECORD_OVERHEAD_BYTES } from '../limits.js';

/** The process behind a session, as its client describes it. Strings are byte strings, like a `Key`. */
export type StoredInstance = {
  readonly name: string;
  readonly host: string;
  readonly pid: number;
  readonly version: string;
  /** Sorted by name. */
  readonly labels: readonly (readonly [name: string, value: string])[];
};

/** Sets or replaces the instance of a lease. It uses no revision. */
export type InstanceRegisterCommand = {
  readonly type: 'instanceRegister';
  readonly leaseId: LeaseId;
  readonly instance: StoredInstance;
};

/** The encoding of an instance in the log and in its row. The SQL view `instances` reads the row. */
export const INSTANCE: Codec<StoredInstance> = {
  encode: (sink, { name, host, pid, version, labels }) => {
    sink.text(name);
    sink.text(host);
    sink.varint(pid);
    sink.text(version);
    sink.varint(labels.length);
    for (const text of labels.flat()) sink.text(text);
  },
  decode: (source) => ({
    name: TEXT.decode(source),
    host: TEXT.decode(source),
    pid: source.varint(),
    version: TEXT.decode(source),
    labels: decodeList(source, () => [TEXT.decode(source), TEXT.decode(source)] as const),
  }),
};

export const textsOf = ({ name, host, version, labels }: StoredInstance): readonly string[] => [
  name,
  host,
  version,
  ...labels.flat(),
];

/** The memory that a label needs besides its characters: a pair and two string headers. */
const LABEL_OVERHEAD_BYTES = 96;

/** What an instance counts against the quota; 0 for none. */
export function instanceBytes(instance: StoredInstance | null): number {
  if (instance === null) return 0;
  const overhead = RECORD_OVERHEAD_BYTES + instance.labels.length * LABEL_OVERHEAD_BYTES;
  return textsOf(instance).reduce((bytes, text) => bytes + text.length, overhead);
}
