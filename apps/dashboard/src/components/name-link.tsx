import { Anchor } from '@mantine/core';
import type { ReactNode } from 'react';
import { hrefOf } from '../shell/route.js';

export function NameLink({ page, name }: { readonly page: string; readonly name: string }): ReactNode {
  return (
    <Anchor href={hrefOf(page, name)} className={page === 'sessions' ? 'mono' : 'name mono wrap'} title={name}>
      {name}
    </Anchor>
  );
}
