import type { BrowsePage } from '@latchkey/contracts';
import { ActionIcon, Group, Text } from '@mantine/core';
import { ChevronLeft, ChevronRight } from 'lucide-react';
import { useState, type ReactNode } from 'react';
import { useLive } from '../api/queries.js';
import { formatCount } from '../format.js';
import { Loaded } from './loaded.js';
import { Empty } from './panel.js';

const PAGE_SIZE = 25;

type ListingProps<Item> = {
  readonly path: string;
  readonly search: string;
  readonly folder?: string;
  readonly grouped?: true | undefined;
  readonly problemsFirst?: true | undefined;
  readonly empty: ReactNode;
  readonly children: (items: readonly Item[]) => ReactNode;
};

/** One live page of a listing under `/v1/browse`. */
export function Listing<Item>({ path, search, empty, children, ...more }: ListingProps<Item>): ReactNode {
  const [position, setPosition] = useState({ search, offset: 0 });
  const offset = position.search === search ? position.offset : 0;
  const query = useLive<BrowsePage<Item>>(`browse/${path}`, { ...more, search, offset, limit: PAGE_SIZE });
  const hasShrunk = offset > 0 && offset >= (query.data?.total ?? Infinity);
  if (hasShrunk || position.search !== search) setPosition({ search, offset: 0 });
  const nothing = search === '' ? empty : <Empty title="No matches" />;
  return (
    <Loaded query={query}>
      {({ total, items }) =>
        total === 0 ? (
          nothing
        ) : (
          <>
            {children(items)}
            <Pager
              total={total}
              offset={offset}
              size={PAGE_SIZE}
              onChange={(next) => setPosition({ search, offset: next })}
            />
          </>
        )
      }
    </Loaded>
  );
}

type PagedProps<Item> = {
  readonly items: readonly Item[];
  readonly size: number;
  readonly children: (page: readonly Item[]) => ReactNode;
};

/** One page of a list that is in memory; nothing if it is empty. */
export function Paged<Item>({ items, size, children }: PagedProps<Item>): ReactNode {
  const [wanted, setOffset] = useState(0);
  if (items.length === 0) return null;
  const offset = Math.min(wanted, Math.floor((items.length - 1) / size) * size);
  return (
    <>
      {children(items.slice(offset, offset + size))}
      <Pager total={items.length} offset={offset} size={size} onChange={setOffset} />
    </>
  );
}

type PagerProps = {
  readonly total: number;
  readonly offset: number;
  readonly size: number;
  readonly onChange: (offset: number) => void;
};

export function Pager({ total, offset, size, onChange }: PagerProps): ReactNode {
  if (total <= size && offset === 0) return null;
  const end = Math.min(total, offset + size);
  return (
    <Group justify="end" gap={6} py={4}>
      <Text size="xs" c="dimmed">
        {formatCount(offset + 1)}–{formatCount(end)} of {formatCount(total)}
      </Text>
      <ActionIcon
        variant="default"
        aria-label="Previous page"
        disabled={offset === 0}
        onClick={() => onChange(offset - size)}
      >
        <ChevronLeft />
      </ActionIcon>
      <ActionIcon variant="default" aria-label="Next page" disabled={end === total} onClick={() => onChange(end)}>
        <ChevronRight />
      </ActionIcon>
    </Group>
  );
}
