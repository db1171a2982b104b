import { Alert, Badge } from '@mantine/core';
import { CircleCheck, TriangleAlert } from 'lucide-react';
import type { ReactNode } from 'react';

export type Tone = 'good' | 'warn' | 'bad' | 'accent' | 'plain';

type Props = { readonly tone: Tone; readonly children?: ReactNode };

export function Tag({ tone, children }: Props): ReactNode {
  return (
    <Badge
      component="span"
      className="tinted"
      data-tone={tone}
      tt="none"
      fz="xs"
      fw={600}
      radius="sm"
      miw="max-content"
    >
      {children}
    </Badge>
  );
}

export function Notice({ tone, title, children }: Props & { readonly title: string }): ReactNode {
  return (
    <Alert
      className="tinted wrap"
      data-tone={tone}
      title={title}
      p="sm"
      icon={tone === 'good' ? <CircleCheck /> : <TriangleAlert />}
    >
      {children}
    </Alert>
  );
}
