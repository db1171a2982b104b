import type { Finding } from './comparison.js';

export type Reason = { readonly why: string; readonly matches: (finding: Finding) => boolean };

/** The intended differences between the previous release and this build. Each has its line in the changelog. */
export const REASONS: readonly Reason[] = [];
