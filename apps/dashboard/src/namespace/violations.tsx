import { Stack, Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { ApiError } from '../api/request.js';
import { DataTable } from '../components/data-table.js';
import { Paged } from '../components/listing.js';
import { Notice } from '../components/tones.js';
import { counted } from '../format.js';
import { inFormTerms } from '../rollouts/plan-text.js';
import { describeViolation, violationsOf } from './namespace-api.js';

const PAGE_SIZE = 10;

/** A failed request. Violations of a schema are listed by key. */
export function Refusal({ title, error }: { readonly title: string; readonly error: Error | null }): ReactNode {
  if (error === null) return null;
  const violations = violationsOf(error);
  const total = Number((error instanceof ApiError && error.body.details['violationCount']) || violations.length);
  const cut = total > violations.length ? ` These are the first ${violations.length}.` : '';
  return (
    <Stack gap="xs">
      <Notice tone="bad" title={title}>
        {total === 0
          ? inFormTerms(error.message)
          : `${counted(total, 'value')} ${total === 1 ? 'breaks' : 'break'} a schema.${cut}`}
      </Notice>
      {total > 0 && (
        <Paged items={violations} size={PAGE_SIZE}>
          {(page) => (
            <DataTable
              label="Violations"
              rows={page}
              keyOf={({ key, prefix }) => `${key}\n${prefix}`}
              columns={{
                Key: ({ key }) => <Text className="mono wrap">{key}</Text>,
                Violation: (violation) => <Text className="wrap">{describeViolation(violation)}</Text>,
              }}
            />
          )}
        </Paged>
      )}
    </Stack>
  );
}
