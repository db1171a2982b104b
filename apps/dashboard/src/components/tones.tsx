import { Alert, Badge } from '@mantine/core';
import { CircleCheck, Info, TriangleAlert } from 'lucide-react';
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

type NoticeProps = Props & { readonly title: string; readonly onClose?: (() => void) | undefined };

const ICONS = { good: CircleCheck, warn: TriangleAlert, bad: TriangleAlert, accent: Info, plain: Info };

export function Notice({ tone, title, children, onClose }: NoticeProps): ReactNode {
  const Icon = ICONS[tone];
  return (
    <Alert
      className="tinted wrap"
      data-tone={tone}
      title={title}
      p="sm"
      icon={<Icon />}
      {...(onClose && { onClose, withCloseButton: true, closeButtonLabel: 'Dismiss' })}
    >
      {children}
    </Alert>
  );
}
