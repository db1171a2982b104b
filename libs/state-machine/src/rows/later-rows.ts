import { CURRENT_BEHAVIOUR } from '../migrations/behaviour-flags.js';
import { ROW_FORMAT_WITH_GAPS, SECTIONS, type StateRow } from './state-rows.js';

const KNOWN_SECTIONS: ReadonlySet<number> = new Set(Object.values(SECTIONS));

/** What shows that a later build wrote this row, or null. Damage can look the same, so first verify the row's checksum. */
export function signOfLaterBuild({ key, value }: StateRow): string | null {
  const [section, first = 0] = [key[0], value[0]];
  if (section === SECTIONS.meta && first > ROW_FORMAT_WITH_GAPS)
    return `its rows have format ${first}, and this release reads up to ${ROW_FORMAT_WITH_GAPS}`;
  if (section === SECTIONS.cluster && first > CURRENT_BEHAVIOUR)
    return `it has cluster version ${first}, and this release supports up to ${CURRENT_BEHAVIOUR}`;
  return section === undefined || KNOWN_SECTIONS.has(section) ? null : `it has rows of the unknown section ${section}`;
}
