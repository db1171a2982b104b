import { Anchor, Group } from '@mantine/core';
import type { ReactNode } from 'react';
import { NameLink } from '../components/name-link.js';
import { Notice } from '../components/tones.js';
import { counted } from '../format.js';
import { hrefOf } from '../shell/route.js';
import { useGroups, useJobs } from './job-queries.js';

const MAX_NAMED = 5;

type Subject = { readonly name: string; readonly why: string; readonly options: Readonly<Record<string, string>> };

/** For the first page, on which a healthy cluster would otherwise suggest that all is well. */
export function AttentionNotices(): ReactNode {
  const jobs = (useJobs().data ?? [])
    .filter(({ needsAttention }) => needsAttention)
    .map(({ name, problems }) => ({
      name,
      why: [...new Set(problems.map(({ kind }) => kind))].join(', '),
      options: { kind: 'cron' },
    }));
  const groups = (useGroups().data ?? [])
    .filter(({ needsAttention }) => needsAttention)
    .map(({ name, problems, counts }) => ({
      name,
      why:
        problems[0] ??
        Object.entries(counts)
          .map(([state, count]) => `${count} ${state}`)
          .join(', '),
      options: {},
    }));
  return (
    <>
      <Attention noun="cron job" subjects={jobs} />
      <Attention noun="partition group" subjects={groups} />
    </>
  );
}

function Attention({ noun, subjects }: { readonly noun: string; readonly subjects: readonly Subject[] }): ReactNode {
  const { length } = subjects;
  if (length === 0) return null;
  return (
    <Notice tone="bad" title={`${counted(length, noun)} ${length === 1 ? 'needs' : 'need'} attention`}>
      {subjects.slice(0, MAX_NAMED).map(({ name, why, options }) => (
        <Group key={name} gap="xs">
          <NameLink page="jobs" name={name} options={options} />
          <span>{why}</span>
        </Group>
      ))}
      {length > MAX_NAMED && <Anchor href={hrefOf('jobs')}>and {length - MAX_NAMED} more</Anchor>}
    </Notice>
  );
}
