import type { ReaderStatus } from '@latchkey/contracts';
import { Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { pollMsOfList, useLive } from '../api/queries.js';
import { counted, formatCount } from '../format.js';
import { instanceCountOf, readsKey } from '../rollouts/rollouts-api.js';
import { MASK } from './edit.js';
import { useMay, type Entry } from './namespace-api.js';
import { namesOf, secretKeysOf } from './secret-copies.js';
import type { Workspace } from './workspace.js';

/** Each list of layers costs a request per poll. */
const MAX_STACKS = 8;
const MAX_SERVICES = 3;
const MAX_VALUE_CHARACTERS = 80;

type Merged = { readonly entries: readonly (Entry & { readonly namespace: string })[] };
type Props = {
  readonly workspace: Workspace;
  readonly name: string;
  readonly isSecret: boolean;
  /** Rows with the same prefix share their requests. */
  readonly prefix: string;
};

/** Who reads a key and, for instances that read layers, which value they get from which layer. */
export function KeyReaders(props: Props): ReactNode {
  const ofKey = props.workspace.readers.data?.instances.filter((reader) => readsKey(reader, props.name)) ?? [];
  const stacks = new Map<string, ReaderStatus[]>();
  for (const reader of ofKey) {
    const stack = reader.namespaces.join('/');
    if (stacks.get(stack)?.push(reader) === undefined) stacks.set(stack, [reader]);
  }
  const sorted = [...stacks].sort(([one], [other]) => (one < other ? -1 : 1));
  const others = sorted.slice(MAX_STACKS).flatMap(([, readers]) => readers);
  return (
    <>
      {sorted.slice(0, MAX_STACKS).map(([stack, readers]) => (
        <Line key={stack} readers={readers}>
          {stack.includes('/') ? (
            <LayeredValue {...props} layers={stack.split('/')} readers={readers} />
          ) : (
            `Read by ${counted(instanceCountOf(readers), 'instance')}`
          )}
        </Line>
      ))}
      {others.length > 0 && (
        <Line readers={others}>{counted(instanceCountOf(others), 'instance')} with other layers</Line>
      )}
    </>
  );
}

type Readers = { readonly readers: readonly ReaderStatus[] };

function Line({ readers, children }: Readers & { readonly children: ReactNode }): ReactNode {
  const countOf = (sought: ReaderStatus['state']): number =>
    instanceCountOf(readers.filter(({ state }) => state === sought));
  const [rejected, behind, canary] = [countOf('rejected'), countOf('behind'), countOf('canary')];
  return (
    <Text size="xs" c="dimmed" className="wrap">
      {children}
      {rejected > 0 && <span className="problem">; {formatCount(rejected)} rejected an update</span>}
      {behind > 0 && `; ${formatCount(behind)} behind`}
      {canary > 0 && `; ${formatCount(canary)} in a roll-out`}
    </Text>
  );
}

function LayeredValue(props: Props & Readers & { readonly layers: readonly string[] }): ReactNode {
  const { name, isSecret, prefix, layers, readers } = props;
  const mayRead = useMay('read', ...layers);
  // The route separates namespaces by commas.
  const enabled = mayRead && !layers.some((layer) => layer.includes(','));
  const { data, isPlaceholderData } = useLive<Merged>(
    'layers',
    { namespaces: layers.join(','), prefix },
    { enabled, pollMs: (merged) => pollMsOfList(merged?.entries) },
  );
  const names = [...new Set(readers.map((reader) => reader.name))].sort();
  const services = names.slice(0, MAX_SERVICES).join(', ') + (names.length > MAX_SERVICES ? ', …' : '');
  // Only a current instance is known to have the stored value.
  const count = instanceCountOf(readers.filter(({ state }) => state === 'current'));
  const all = `${services}: ${counted(instanceCountOf(readers), 'instance')}`;
  if (!mayRead) return `${all} with a layer that you may not read`;
  const entry = data?.entries.find(({ key }) => key === name);
  if (count === 0 || data === undefined || isPlaceholderData) return `${all} with layers`;
  const subject = `${services}: ${counted(count, 'instance')} ${count === 1 ? 'has' : 'have'}`;
  if (entry === undefined) return `${subject} no setting with this key`;
  const shown = namesOf(props.workspace.secretKeys, secretKeysOf(data.entries)).maskedAtOnce(name, entry.value);
  const text = isSecret || entry.secret === true || shown === MASK ? 'a hidden value' : JSON.stringify(shown);
  const value = text.length > MAX_VALUE_CHARACTERS ? `${text.slice(0, MAX_VALUE_CHARACTERS)}…` : text;
  // An object may combine the fields of several layers.
  const isObject = typeof entry.value === 'object' && entry.value !== null && !Array.isArray(entry.value);
  const isMixed = isObject && data.entries.some(({ key }) => key.startsWith(`${name}/`));
  return `${subject} ${value} from ${entry.namespace}${isMixed ? ' and the keys below' : ''}`;
}
