import type { Problem, ProblemKind } from '@latchkey/contracts';
import { Anchor, Code, Group, Stack, Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { Paged } from '../components/listing.js';
import { Loaded } from '../components/loaded.js';
import { NameLink } from '../components/name-link.js';
import { Panel } from '../components/panel.js';
import { Notice, Tag } from '../components/tones.js';
import { counted } from '../format.js';
import { hrefOf } from '../shell/route.js';
import { useProblems, useProblemsOf } from './use-problems.js';

/** For each kind, so that many of one kind hide no other. */
const PAGE_SIZE = 5;

/** `prefix` precedes the name on that page. */
type Remedy = {
  readonly page: string;
  readonly prefix?: string;
  readonly options?: Readonly<Record<string, string>>;
  readonly label: string;
};

const REMEDIES: Readonly<Record<ProblemKind, Remedy>> = {
  lock: { page: 'locks', label: 'Release it' },
  election: { page: 'elections', label: 'Open the election' },
  once: { page: 'locks', prefix: 'once/', label: 'Open its lock' },
  setting: { page: 'config', options: { tab: 'instances' }, label: 'Open the namespace' },
  job: { page: 'jobs', options: { kind: 'cron' }, label: 'Open its history and controls' },
  partitions: { page: 'jobs', label: 'Open the group' },
};

/** For the first page, on which a healthy cluster would otherwise suggest that all is well. */
export function ProblemsPanel(): ReactNode {
  const query = useProblems();
  const count = query.data?.problems.length ?? 0;
  return (
    <Panel title="Problems" actions={count > 0 && <Tag tone="bad">{counted(count, 'problem')}</Tag>}>
      <Loaded query={query}>
        {({ problems, complete, gaps, hiddenCount }) => (
          <>
            {!complete && <Notice tone="warn" title={`The list is incomplete: ${gaps.join('; ')}`} />}
            {[...new Set(problems.map(({ kind }) => kind))].map((kind) => (
              <Paged key={kind} items={problems.filter((each) => each.kind === kind)} size={PAGE_SIZE}>
                {(page) => page.map((problem) => <Entry key={problem.name} problem={problem} />)}
              </Paged>
            ))}
            {hiddenCount > 0 && <Text>Not shown: {counted(hiddenCount, 'problem')} that your roles cannot read.</Text>}
            {complete && count + hiddenCount === 0 && (
              <Text c="dimmed">No problems with locks, elections, settings, jobs or partitions.</Text>
            )}
          </>
        )}
      </Loaded>
    </Panel>
  );
}

function Entry({ problem }: { readonly problem: Problem }): ReactNode {
  const { kind, name, cause } = problem;
  const { page, prefix = '', options = {}, label } = REMEDIES[kind];
  return (
    <Stack gap={4} mb="xs" className="wrap">
      <Group gap="xs">
        <Tag tone="bad">{kind}</Tag>
        <NameLink page={page} name={prefix + name} options={options} />
        <Text span>{cause}</Text>
      </Group>
      <Details problem={problem}>
        <Anchor size="sm" href={hrefOf(page, prefix + name, options)}>
          {label}
        </Anchor>
      </Details>
    </Stack>
  );
}

type DetailsProps = { readonly problem: Problem; readonly children?: ReactNode };

function Details({ problem: { details, command, remedy }, children }: DetailsProps): ReactNode {
  return (
    <>
      {details.map((detail, index) => (
        <Text key={index} size="sm">
          {detail}
        </Text>
      ))}
      {remedy !== undefined && (
        <Text size="sm" fw={500}>
          No command ends this. What does: {remedy}
        </Text>
      )}
      <Group gap="xs">
        {children}
        {remedy !== undefined && <Text size="sm">To see more:</Text>}
        <Code className="wrap">{command}</Code>
      </Group>
    </>
  );
}

/** For the page of a lock, an election or a namespace. Nothing unless it is on the list. */
export function ProblemNotice({ kind, name }: Pick<Problem, 'kind' | 'name'>): ReactNode {
  const problem = useProblemsOf(kind).get(name);
  if (problem === undefined) return null;
  return (
    <Notice tone="bad" title={problem.cause.replace(/^./, (first) => first.toUpperCase())}>
      <Stack gap={4}>
        <Details problem={problem}>
          {kind === 'setting' && (
            <Anchor size="sm" underline="always" href={hrefOf('config')}>
              Undo a recent change
            </Anchor>
          )}
        </Details>
      </Stack>
    </Notice>
  );
}
