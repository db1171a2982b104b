import { createHash } from 'node:crypto';
import type { RequestOf } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import type { StateReader } from '@latchkey/state-machine';
import { settingKey } from '../settings/config-command.js';
import type { Compared } from './compare-file.js';
import { lastWriteIn } from '../settings/setting-history.js';

type Request = Omit<RequestOf<'configFolderSync'>, 'basis'>;
type Kept<File> = { readonly request: Request; readonly schemaRevision: number; readonly files: readonly File[] };

const digestOf = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex');

function summaryOf({ files, source, takeOver, author, comment, force }: Request): string {
  const digested = files.map((file) => ({
    ...file,
    content: digestOf(file.content),
    schema: file.schema && digestOf(file.schema),
  }));
  return JSON.stringify([digested, source, takeOver, author, comment, force]);
}

/**
 * Spares a sync reading its files a second time. A plan holds whole namespaces, so a node keeps only its last one, and only while that
 * connection lasts.
 */
export class LastPlan<File extends { readonly compared: Compared }> {
  #byConnection = new WeakMap<object, Kept<File>>();

  keep(connection: object, plan: Kept<File>): void {
    this.#byConnection = new WeakMap([[connection, plan]]);
  }

  /** Null unless a new comparison would be the same. */
  *take(connection: object, request: Request, reader: StateReader): Steps<readonly File[] | null> {
    const kept = this.#byConnection.get(connection);
    this.#byConnection.delete(connection);
    if (kept?.schemaRevision !== reader.configSchemas.revision) return null;
    if (summaryOf(kept.request) !== summaryOf(request)) return null;
    for (const { compared } of kept.files) {
      const { namespace } = compared.request;
      const serial = reader.syncRecords.get(settingKey(namespace))?.head.serial ?? 0;
      if (serial !== compared.bases.head.serial) return null;
      if (reader.revision > compared.revision && (yield* lastWriteIn(reader, namespace)) > compared.revision)
        return null;
    }
    return kept.files;
  }
}
