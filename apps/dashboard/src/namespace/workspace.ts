import type { SyncedKey } from '@latchkey/contracts';
import type { UseQueryResult } from '@tanstack/react-query';
import type { Readers, Rollouts } from '../rollouts/rollouts-api.js';
import type { Draft } from './drafts.js';
import type { Edit } from './edit.js';
import type { Schemas, Settings } from './namespace-api.js';

/** What the parts of the page know about the open namespace. */
export type Workspace = {
  readonly namespace: string;
  readonly canWrite: boolean;
  /** A draft needs only the permission `plan`. */
  readonly canEdit: boolean;
  readonly settings: UseQueryResult<Settings>;
  readonly schemas: UseQueryResult<Schemas>;
  /** These two stay without data on a cluster that is too old. */
  readonly readers: UseQueryResult<Readers>;
  readonly rollouts: UseQueryResult<Rollouts>;
  /** The keys that come from a file. */
  readonly origins: ReadonlyMap<string, SyncedKey>;
  readonly secretKeys: ReadonlySet<string>;
  readonly draft: Draft;
  /** Why the node refused these edits. Changing an edit replaces it, and so clears its refusal. */
  readonly refusals: ReadonlyMap<Edit, string>;
  /** Narrows `settings`. */
  readonly prefix: string;
  readonly setPrefix: (prefix: string) => void;
};
