import type { InstanceVerdict } from '@latchkey/contracts';
import { Button, Group, Loader, Stack, Text } from '@mantine/core';
import { useQuery, type UseQueryResult } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import type { ConfigSchemas } from '../../../server/src/api/responses/config.schemas.js';
import { queryClient } from '../api/queries.js';
import { Paged } from '../components/listing.js';
import { Panel } from '../components/panel.js';
import { Notice, Tag } from '../components/tones.js';
import { Notes, Warnings } from '../config/warnings.js';
import { counted, formatCount } from '../format.js';

const PAGE_SIZE = 10;
const MAX_FINDINGS = 5;
/** A plan arrives once all instances have answered, so the shortest round that a node allows comes first: a silent one must not hide a rejection. */
const FIRST_ROUND_MS = 2_000;
const LAST_ROUND_MS = 10_000;
/** Worst first. */
const VERDICTS = [
  ['rejected', 'bad', 'rejected'],
  ['silent', 'bad', 'did not answer'],
  ['validated', 'plain', 'validated only'],
  ['accepted', 'good', 'accepted'],
  ['unaffected', 'plain', 'not affected'],
] as const;

export type ConfigPlan = ConfigSchemas['Plan'];
export type Plan = Pick<ConfigPlan, 'warnings' | 'notes' | 'instances' | 'accepted'>;

/** Asks once for each `subject`, not at every poll, because a plan runs the validators of all instances. */
export function usePlan<Result extends Plan>(
  subject: unknown,
  ask: (timeoutMs: number) => Promise<Result>,
  isPossible: boolean,
): UseQueryResult<Result> {
  const queryKey = ['plan', subject];
  const queryFn = async ({ signal }: { readonly signal: AbortSignal }): Promise<Result> => {
    const plan = await ask(FIRST_ROUND_MS);
    const instances = plan.instances.filter(({ verdict }) => verdict !== 'silent');
    if (signal.aborted || instances.length === plan.instances.length) return plan;
    queryClient.setQueryData(queryKey, { ...plan, instances });
    return ask(LAST_ROUND_MS);
  };
  return useQuery({ queryKey, queryFn, enabled: isPossible, staleTime: Infinity });
}

export function PlanView({ query }: { readonly query: UseQueryResult<Plan> }): ReactNode {
  const { data: plan, error, isFetching, refetch } = query;
  if (!query.isEnabled) return null;
  const again = (
    <Button size="compact-sm" variant="default" onClick={() => isFetching || void refetch()}>
      Ask again
    </Button>
  );
  return (
    <Panel title="Plan" actions={again}>
      {isFetching && (
        <Group gap="xs" role="status">
          <Loader size="xs" /> Asking the instances…
        </Group>
      )}
      {error !== null && !isFetching ? (
        <Notice tone="bad" title="There is no plan">
          <Text lineClamp={3}>{error.message}</Text>
        </Notice>
      ) : (
        plan && (
          <>
            <Warnings warnings={plan.warnings} />
            <Notes notes={plan.notes} />
            {plan.instances.length === 0 && !isFetching && (
              <Text c="dimmed">No running instance reads this namespace, so none has checked the change.</Text>
            )}
            <Paged items={servicesOf(plan.instances)} size={PAGE_SIZE}>
              {(page) => page.map(([name, instances]) => <Service key={name} name={name} instances={instances} />)}
            </Paged>
          </>
        )
      )}
    </Panel>
  );
}

function servicesOf(instances: readonly InstanceVerdict[]): readonly (readonly [string, InstanceVerdict[]])[] {
  const services = new Map<string, InstanceVerdict[]>();
  for (const [verdict] of VERDICTS)
    for (const each of instances.filter((instance) => instance.verdict === verdict))
      services.set(each.name, [...(services.get(each.name) ?? []), each]);
  return [...services];
}

function Service({
  name,
  instances,
}: {
  readonly name: string;
  readonly instances: readonly InstanceVerdict[];
}): ReactNode {
  const findings = new Set(
    instances.flatMap(({ verdict, host, pid, reason, defaulted, unused }) => [
      ...(verdict === 'silent' ? [`No answer from ${host}, pid ${pid}`] : reason === null ? [] : [reason]),
      ...defaulted.map((key) => `${key} falls back to the service's default`),
      ...unused.map((key) => `${key} is not declared by the service`),
    ]),
  );
  return (
    <Stack gap={2} role="group" aria-label={`Verdict of ${name}`}>
      <Group gap="xs">
        <Text className="wrap">
          <b>{name}</b> ({counted(instances.length, 'instance')})
        </Text>
        {VERDICTS.map(([verdict, tone, text]) => {
          const { length } = instances.filter((instance) => instance.verdict === verdict);
          const share = length === instances.length ? '' : `${formatCount(length)} `;
          const isWarned = tone === 'good' && instances.some((each) => each.unused.length + each.defaulted.length > 0);
          return (
            length > 0 && (
              <Tag key={verdict} tone={isWarned ? 'warn' : tone}>
                {share + text}
                {isWarned && ', with warnings'}
              </Tag>
            )
          );
        })}
      </Group>
      {[...findings].slice(0, MAX_FINDINGS).map((finding) => (
        <Text key={finding} className="wrap" pl="md">
          {finding}
        </Text>
      ))}
      {findings.size > MAX_FINDINGS && (
        <Text c="dimmed" pl="md">
          and {formatCount(findings.size - MAX_FINDINGS)} more
        </Text>
      )}
    </Stack>
  );
}
