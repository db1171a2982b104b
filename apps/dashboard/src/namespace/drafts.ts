import { useSyncExternalStore } from 'react';
import { API_ROOT } from '../api/request.js';
import { parsed } from '../config/value-types.js';
import type { PlanText } from '../rollouts/plan-text.js';
import { changesNothing, type Edit } from './edit.js';

/** The number is the format, so that a newer page does not misread the drafts of an older one. */
const STORAGE_ITEM = `latchkey-drafts-2:${API_ROOT.pathname}`;

export type Draft = {
  readonly edits: ReadonlyMap<string, Edit>;
  readonly comment: string;
  /** The plan that this tab last typed, and the roll-out that it last started. Both outlive the edits. */
  readonly plan?: PlanText;
  readonly rolloutId?: number;
  /** The edits of that roll-out. They have left the draft, so that no later save takes them along unasked. */
  readonly sent?: readonly Edit[];
};
type Drafts = {
  readonly byNamespace: ReadonlyMap<string, Draft>;
  /** False if the tab's storage is too small for them. */
  readonly areKept: boolean;
};
type Saved = {
  readonly identity: string;
  readonly drafts: readonly (Omit<Draft, 'edits'> & { readonly namespace: string; readonly edits: readonly Edit[] })[];
};

const EMPTY: Draft = { edits: new Map(), comment: '' };
const listeners = new Set<() => void>();
let owner: string | null = null;
let drafts: Drafts = { byNamespace: new Map(), areKept: true };

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

export const useDrafts = (): Drafts => useSyncExternalStore(subscribe, () => drafts);
export const useDraft = (namespace: string): Draft => useDrafts().byNamespace.get(namespace) ?? EMPTY;

/** In key order. A field whose text differs, but not its value, is no change. */
export const changesOf = ({ edits }: Pick<Draft, 'edits'>): readonly Edit[] =>
  [...edits.values()].filter((edit) => !changesNothing(edit)).sort((a, b) => (a.key < b.key ? -1 : 1));

const unsavedOf = (byNamespace: Drafts['byNamespace']): readonly (readonly [string, Draft])[] =>
  [...byNamespace].filter(([, { edits }]) => [...edits.values()].some((edit) => !changesNothing(edit)));

export const useUnsavedDrafts = (): readonly (readonly [string, Draft])[] => unsavedOf(useDrafts().byNamespace);

/** Loads the drafts that this tab kept for `identity`. They quote stored values, so those of another identity are dropped. */
export function restoreDrafts(identity: string): void {
  if (owner === identity) return;
  owner = identity;
  // Only `store` writes this item.
  const saved = parsed(sessionStorage.getItem(STORAGE_ITEM)) as Saved | undefined;
  const restored = (saved?.identity === identity ? saved.drafts : []).map(
    ({ namespace, edits, ...draft }) =>
      [namespace, { ...draft, edits: new Map(edits.map((edit) => [edit.key, edit])) }] as const,
  );
  publish(new Map(restored));
}

export function updateDraft(namespace: string, change: (draft: Draft) => Partial<Draft>): void {
  const old = drafts.byNamespace.get(namespace) ?? EMPTY;
  const draft = { ...old, ...change(old) };
  const byNamespace = new Map(drafts.byNamespace).set(namespace, draft);
  if (draft.edits.size === 0) {
    if ((draft.plan ?? draft.rolloutId) === undefined) byNamespace.delete(namespace);
    else byNamespace.set(namespace, { ...draft, ...EMPTY });
  }
  publish(byNamespace);
}

export function putEdits(namespace: string, added: readonly Edit[]): void {
  updateDraft(namespace, ({ edits }) => ({
    edits: new Map([...edits, ...added.map((edit) => [edit.key, edit] as const)]),
  }));
}

export function dropEdits(namespace: string, keys: readonly string[]): void {
  const dropped = new Set(keys);
  updateDraft(namespace, ({ edits }) => ({ edits: new Map([...edits].filter(([key]) => !dropped.has(key))) }));
}

export const discardDraft = (namespace: string): void => updateDraft(namespace, () => EMPTY);
export const discardAllDrafts = (): void => publish(new Map());

function publish(byNamespace: Drafts['byNamespace']): void {
  drafts = { byNamespace, areKept: store(byNamespace) };
  // Closing the tab clears its storage.
  if (unsavedOf(byNamespace).length > 0) addEventListener('beforeunload', askFirst);
  else removeEventListener('beforeunload', askFirst);
  for (const listener of listeners) listener();
}

const askFirst = (event: Event): void => event.preventDefault();

/** For a reload that the page itself starts, and that the drafts survive. */
export const allowReload = (): void => removeEventListener('beforeunload', askFirst);

/** A browser may write session storage to disk, so the text of secrets is left out. */
function store(byNamespace: Drafts['byNamespace']): boolean {
  sessionStorage.removeItem(STORAGE_ITEM);
  if (byNamespace.size === 0) return true;
  const withoutSecret = (edit: Edit): Edit =>
    edit.secret && edit.input !== null ? { ...edit, input: { ...edit.input, text: '' } } : edit;
  const saved: Saved = {
    identity: owner ?? '',
    drafts: [...byNamespace].map(([namespace, draft]) => ({
      ...draft,
      namespace,
      edits: [...draft.edits.values()].map(withoutSecret),
      sent: draft.sent?.map(withoutSecret) ?? [],
    })),
  };
  try {
    sessionStorage.setItem(STORAGE_ITEM, JSON.stringify(saved));
    return true;
  } catch {
    return false;
  }
}
