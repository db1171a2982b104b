import type { UseQueryResult } from '@tanstack/react-query';
import type { Draft } from './drafts.js';
import type { Edit } from './edit.js';
import type { Schemas, Settings } from './namespace-api.js';

/** What the parts of the workbench know about the open namespace. */
export type Workspace = {
  readonly namespace: string;
  readonly canWrite: boolean;
  readonly settings: UseQueryResult<Settings>;
  readonly schemas: UseQueryResult<Schemas>;
  readonly draft: Draft;
  /** Why the node refused these edits. Changing an edit replaces it, and so clears its refusal. */
  readonly refusals: ReadonlyMap<Edit, string>;
  /** Narrows `settings`. */
  readonly prefix: string;
  readonly setPrefix: (prefix: string) => void;
};
