import { enclosingFrames } from './call-chain.js';
import { HeldEntry } from './held-entry.js';

/** The holds of any client whose functions enclose the caller, outermost first. Some may have ended. */
export const enclosingHolds = (): HeldEntry[] =>
  enclosingFrames().flatMap(({ work: { facts } }) => (facts.hold instanceof HeldEntry ? [facts.hold] : []));
