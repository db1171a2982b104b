// A key below an object overrides that field, so the stored object alone does not tell what a service sees.
import { withOverriddenFields } from '@latchkey/config/rules';
import { Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { parsed, typeOf } from '../config/value-types.js';
import { ValuePreview } from './change-list.js';
import { dropEdits, putEdits } from './drafts.js';
import { changesNothing, MASK, type Edit } from './edit.js';
import type { Overrides } from './flag-field.js';
import { lookUp, useSettings, type Settings } from './namespace-api.js';
import { jsonOf } from './typed-input.js';
import type { Workspace } from './workspace.js';

const MAX_NAMED_KEYS = 3;

type Props = {
  readonly workspace: Workspace;
  readonly name: string;
  /** The setting's own value, with the draft. */
  readonly json: string | null;
  /** Whether the child shows this merged value itself. */
  readonly shows: (json: string) => boolean;
  readonly children: (overrides: Overrides | undefined) => ReactNode;
};

export function OverriddenValue({ workspace, name, json, shows, children }: Props): ReactNode {
  const value = parsed(json);
  const isObject = value !== undefined && typeOf(value) === 'object';
  const listed = workspace.settings.data;
  // The listing of a large namespace may end before these keys do. `0` follows `/`.
  const isBeyond = listed !== undefined && lookUp(listed, `${name}0`) === undefined;
  const fetched = useSettings(workspace.namespace, `${name}/`, isObject && isBeyond).data;
  const settings = isBeyond ? fetched : listed;
  const below = isObject && settings ? valuesBelow(workspace, settings, name) : new Map<string, unknown>();
  const all = Array.from([[name, value] as const, ...below], ([key, each]) => ({ key, value: each }));
  const overrides: Overrides | undefined =
    below.size === 0 || settings === undefined
      ? undefined
      : {
          json: JSON.stringify(withOverriddenFields(all)[0]?.value, null, 2),
          has: (field) => below.has(`${name}/${field}`),
          set: (field, text) => draftField(workspace, settings, `${name}/${field}`, text),
        };
  const more = below.size > MAX_NAMED_KEYS ? ` and ${below.size - MAX_NAMED_KEYS} more` : '';
  return (
    <>
      {children(overrides)}
      {overrides && (
        <div role="group" aria-label={`Overrides of ${name}`}>
          <Text size="xs" c="var(--warn)" className="wrap">
            Overridden by <span className="mono">{[...below.keys()].slice(0, MAX_NAMED_KEYS).join(', ')}</span>
            {more}. {shows(overrides.json) ? 'The controls show the result.' : 'The result is:'}
          </Text>
          {!shows(overrides.json) && <ValuePreview text={overrides.json} />}
        </div>
      )}
    </>
  );
}

/** As they will be once the draft is saved. */
function valuesBelow({ draft }: Workspace, { entries }: Settings, name: string): Map<string, unknown> {
  const [values, prefix] = [new Map<string, unknown>(), `${name}/`];
  if (draft.edits.get(name)?.replace !== true)
    for (const { key, value } of entries.values()) if (key.startsWith(prefix)) values.set(key, value);
  for (const { key, input, secret } of draft.edits.values()) {
    if (input === null) values.delete(key);
    else if (key.startsWith(prefix)) values.set(key, secret ? MASK : parsed(jsonOf(input)));
  }
  return values;
}

function draftField({ namespace, draft }: Workspace, settings: Settings, key: string, text: string | undefined): void {
  const base = draft.edits.get(key)?.base ?? lookUp(settings, key);
  if (base === undefined) throw new Error(`${key} is neither listed nor in the draft`);
  // Deleting the key would bring back the object's own field.
  const input: Edit['input'] = text === undefined ? { type: 'json', text: 'null' } : { type: 'text', text };
  const edit = { key, base, input, secret: base.secret };
  if (changesNothing(edit)) dropEdits(namespace, [key]);
  else putEdits(namespace, [edit]);
}
