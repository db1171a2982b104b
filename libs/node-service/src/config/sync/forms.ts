// The form of a setting is what a file's format leaves open: its name, its type, and whether a map is one value.
import { isFolder } from '@latchkey/config/jobs';
import type { Stamp } from '@latchkey/state-machine';
import { parsed } from '../settings/json-values.js';

/** A value of each kind, for a file to be read against. */
export const SAMPLES = { text: '', number: 0, boolean: false, json: [], map: { field: null } } as const;

export type Kind = keyof typeof SAMPLES;

export const isKind = (form: Stamp['form'] | undefined): form is Kind => form !== undefined && form in SAMPLES;

export function kindOf(value: Uint8Array): Kind {
  const json = parsed(value);
  if (typeof json === 'string') return 'text';
  if (typeof json === 'number') return 'number';
  if (typeof json === 'boolean') return 'boolean';
  const names = isFolder(json) ? Object.keys(json) : [];
  // Any other map is one value in every file, so being one tells nothing about the next.
  return names.length > 0 && names.every((name) => name !== '' && !name.includes('/')) ? 'map' : 'json';
}
