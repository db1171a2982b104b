import { Button, Code, Group, Stack, Text } from '@mantine/core';
import { Plus } from 'lucide-react';
import { useState, type ReactNode } from 'react';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { Paged } from '../components/listing.js';
import { Loaded } from '../components/loaded.js';
import { Empty, Panel } from '../components/panel.js';
import { textOf } from '../config/settings-api.js';
import { useMay } from './namespace-api.js';
import { replaceSchema, SchemaDialog, type SchemaText } from './schema-dialog.js';
import type { Workspace } from './workspace.js';

const PAGE_SIZE = 10;

const scopeOf = (prefix: string): string => (prefix === '' ? 'all keys' : `${prefix}*`);

export function SchemasTab({
  workspace: { namespace, schemas, canWrite },
}: {
  readonly workspace: Workspace;
}): ReactNode {
  const canEdit = useMay('reveal', namespace) && canWrite;
  const [edited, setEdited] = useState<SchemaText | 'new' | null>(null);
  const [removed, setRemoved] = useState<SchemaText | null>(null);
  const button = (verb: string, schema: SchemaText, act: (schema: SchemaText) => void): ReactNode =>
    canEdit && (
      <Button
        size="compact-sm"
        variant="default"
        aria-label={`${verb} the schema of ${scopeOf(schema.prefix)}`}
        onClick={() => act(schema)}
      >
        {verb}
      </Button>
    );
  const add = canEdit ? (
    <Button variant="default" leftSection={<Plus />} onClick={() => setEdited('new')}>
      Add a schema
    </Button>
  ) : (
    <Text c="dimmed">Changing a schema needs the permissions write and reveal.</Text>
  );
  return (
    <Panel title="Schemas" actions={add}>
      <Loaded query={schemas}>
        {(data) =>
          data.schemas.length === 0 ? (
            <Empty title="No schemas">With a JSON Schema, the cluster refuses values that break it.</Empty>
          ) : (
            <Paged items={data.schemas} size={PAGE_SIZE}>
              {(page) =>
                page
                  .map(({ prefix, schema }) => ({ prefix, json: textOf({ value: schema }) }))
                  .map((schema) => (
                    <SchemaView key={schema.prefix} schema={schema}>
                      {button('Edit', schema, setEdited)}
                      {button('Remove', schema, setRemoved)}
                    </SchemaView>
                  ))
              }
            </Paged>
          )
        }
      </Loaded>
      {edited !== null && (
        <SchemaDialog namespace={namespace} base={edited === 'new' ? null : edited} onClose={() => setEdited(null)} />
      )}
      {removed !== null && (
        <ConfirmDialog
          title={`Remove the schema of ${scopeOf(removed.prefix)}?`}
          confirmLabel="Remove"
          action={() => replaceSchema(namespace, removed.prefix, { seen: removed.json, json: 'null' })}
          onClose={() => setRemoved(null)}
        >
          <Text>Values are no longer checked against it. Schemas have no history, so this cannot be undone.</Text>
        </ConfirmDialog>
      )}
    </Panel>
  );
}

function SchemaView({ schema, children }: { readonly schema: SchemaText; readonly children: ReactNode }): ReactNode {
  return (
    <Stack gap={6}>
      <Group gap="xs">
        <Text fw={600} className="mono wrap" mr="auto">
          {scopeOf(schema.prefix)}
        </Text>
        {children}
      </Group>
      <Code block mah="20rem" tabIndex={0}>
        {schema.json}
      </Code>
    </Stack>
  );
}
