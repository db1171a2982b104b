import type { IncomingHttpHeaders } from 'node:http';
import type { Precondition } from '@latchkey/contracts';
import { wireError } from '@latchkey/node-service';
import { ABSENT, allows } from '../input/write-options.js';

export const MAX_TAGS = 32;
/** One list member: an entity tag, or a bare revision. */
const TAG = /[ \t,]*(?:(W\/)?"([^"]*)"|(\d{1,15}))[ \t]*(?:,[ \t,]*|$)/gy;
const REVISION = /^\d{1,15}$/;

/**
 * Returns the unquoted tags of a header that can match. `If-Match` compares strongly, so its weak tags are dropped (RFC 9110 §13.1.1).
 * @throws WireError
 */
export function parseTags(field: 'If-Match' | 'If-None-Match', header: string): '*' | readonly string[] {
  if (header === '*') return '*';
  const members = [...header.matchAll(TAG)];
  if (members.length === 0 || members.map(([text]) => text).join('') !== header)
    throw wireError('INVALID_ARGUMENT', `${field}: must be * or a list of entity tags such as "7"`, { field });
  if (members.length > MAX_TAGS)
    throw wireError('INVALID_ARGUMENT', `${field}: must not list more than ${MAX_TAGS} entity tags`, { field });
  return members
    .filter(([, weak]) => weak === undefined || field === 'If-None-Match')
    .map(([, , quoted, bare]) => quoted ?? bare ?? '');
}

/** Combines `If-Match` and `If-None-Match`; undefined if the write is unconditional. @throws WireError */
export function preconditionOf({
  'if-match': match,
  'if-none-match': noneMatch,
}: IncomingHttpHeaders): Precondition | undefined {
  const required = match === undefined ? undefined : matching(parseTags('If-Match', match));
  const excluded = noneMatch === undefined ? undefined : negated(matching(parseTags('If-None-Match', noneMatch)));
  if (required === undefined || excluded === undefined) return required ?? excluded;
  const revisions = [...required.revisions, ...excluded.revisions];
  if (required.type === 'noneOf' && excluded.type === 'noneOf') return { type: 'noneOf', revisions };
  return { type: 'oneOf', revisions: revisions.filter((each) => allows(required, each) && allows(excluded, each)) };
}

function matching(tags: '*' | readonly string[]): Precondition {
  if (tags === '*') return { type: 'noneOf', revisions: [ABSENT] };
  return { type: 'oneOf', revisions: tags.filter((tag) => REVISION.test(tag)).map(Number) };
}

const negated = ({ type, revisions }: Precondition): Precondition => ({
  type: type === 'oneOf' ? 'noneOf' : 'oneOf',
  revisions,
});
