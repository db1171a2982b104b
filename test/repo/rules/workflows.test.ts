import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { PROFILES } from '../../simulator/plan.js';
import { scratchDirectory } from '../../support/scratch.js';
import { readSource, ROOT } from './source-files.js';

type Check = { readonly script: string; readonly shard?: string };
type Job = {
  readonly if?: string;
  readonly uses?: string;
  readonly container?: { readonly image: string; readonly options: string };
  readonly strategy?: { readonly matrix: { readonly include?: Check[]; readonly profile?: string[] } };
  readonly steps?: { readonly run?: string }[];
};
type Workflow = { readonly on: object; readonly permissions: unknown; readonly jobs: Record<string, Job> };

const workflow = (name: string): Workflow => parse(readSource(`.github/workflows/${name}.yml`)) as Workflow;

describe('the CI workflow', () => {
  const checks = workflow('ci').jobs['check']?.strategy?.matrix.include ?? [];

  it('runs the scripts of .ci/run', () => {
    const commands = readSource('.ci/run').match(/^npm .*/gm) ?? [];
    const scripts = commands.map((command) => command.replace(/^npm (run )?/, ''));
    expect(new Set(checks.map(({ script }) => script))).toEqual(new Set(scripts));
  });

  it('runs test:release in the same way, for a tag and on a schedule', () => {
    const { jobs } = workflow('ci');
    const job = jobs['before-release'];
    expect(new Set(job?.strategy?.matrix.include?.map(({ script }) => script))).toEqual(new Set(['test:release']));
    expect(job?.steps).toEqual(jobs['check']?.steps);
    expect(job?.if?.split(' || ')).toEqual(
      expect.arrayContaining(["github.ref_type == 'tag'", "github.event_name == 'schedule'"]),
    );
    for (const caller of ['release', 'schedules'])
      expect(Object.values(workflow(caller).jobs).map(({ uses }) => uses)).toContain('./.github/workflows/ci.yml');
  });

  it("gives test:release the gate's container, and what the tests on separate hosts need", { tags: ['posix'] }, () => {
    const { check, 'before-release': release } = workflow('ci').jobs;
    const optionsOf = (job: Job | undefined): string[] => job?.container?.options.split(/ (?=--)/) ?? [];
    expect(release?.container?.image).toBe(check?.container?.image);
    expect(optionsOf(release)).toEqual(
      expect.arrayContaining([
        ...optionsOf(check),
        '--cap-add SYS_ADMIN',
        '--cap-add NET_ADMIN',
        '--device /dev/net/tun',
      ]),
    );
  });

  it('leaves the install to `npm test`, which must work in a fresh clone', () => {
    expect(readSource('.github/workflows/ci.yml') + readSource('.ci/run')).not.toMatch(/npm (ci|install)\b/);
  });

  it('keeps the npm that Node ships', () => {
    expect(readSource('.github/workflows/ci.yml') + readSource('.ci/run')).not.toMatch(/npm@|corepack/);
  });

  it('leaves out no shard', () => {
    const all = Object.values(workflow('ci').jobs).flatMap((job) => job.strategy?.matrix.include ?? []);
    const sharded = new Set(all.filter(({ shard }) => shard !== undefined).map(({ script }) => script));
    expect(sharded).toContain('test:system');
    for (const name of sharded) {
      const shards = all.filter(({ script }) => script === name).map(({ shard }) => shard);
      expect(shards).toEqual(shards.map((_, index) => `${index + 1}/${shards.length}`));
    }
  });
});

it('the nightly workflow sweeps every profile with faults', () => {
  const swept = workflow('nightly').jobs['sweep']?.strategy?.matrix.profile;
  expect(swept).toEqual(PROFILES.filter((name) => name !== 'calm' && name !== 'benchmark'));
});

it('the nightly workflow runs on its schedule only where a variable asks for it', () => {
  for (const job of Object.values(workflow('nightly').jobs)) expect(job.if).toMatch(/^vars\.NIGHTLY_SWEEP == 'true' /);
});

describe.each(['audit', 'ci', 'nightly', 'release', 'schedules'])('%s.yml', (name) => {
  // GitHub disables a workflow with a schedule in a quiet repository.
  it('has no schedule if a change starts it', () => {
    const events = Object.keys(workflow(name).on).filter((event) => event !== 'workflow_dispatch');
    expect(events.includes('schedule') ? events : ['schedule']).toEqual(['schedule']);
  });

  it('can only read, unless a job asks for more', () => {
    expect(workflow(name).permissions).toEqual({ contents: 'read' });
  });

  // GitHub pastes an expression's value into the script, where the shell would run it.
  it('has no expression in a script', () => {
    const steps = Object.values(workflow(name).jobs).flatMap((job) => job.steps ?? []);
    expect(steps.filter(({ run }) => run?.includes('${{'))).toEqual([]);
  });
});

describe('.ci/check-tag', { tags: ['bash'] }, () => {
  const CHART = 'deploy/helm/latchkey/Chart.yaml';
  const RELEASE = {
    'package.json': '{ "version": "1.2.3" }',
    'apps/sdk/package.json': '{ "version": "1.2.3" }',
    [CHART]: 'version: 1.2.3\nappVersion: 1.2.3\n',
    'CHANGELOG.md': '## 1.2.3 - 2027-01-31\n',
  };

  function checkTag(tag: string, changes: Record<string, string> = {}): { status: number | null; stderr: string } {
    const cwd = scratchDirectory();
    cpSync(join(ROOT, '.ci'), join(cwd, '.ci'), { recursive: true });
    for (const [path, text] of Object.entries({ ...RELEASE, ...changes })) {
      mkdirSync(dirname(join(cwd, path)), { recursive: true });
      writeFileSync(join(cwd, path), text);
    }
    const { status, stderr } = spawnSync('bash', ['.ci/check-tag', tag], { cwd, encoding: 'utf8' });
    return { status, stderr };
  }

  it('accepts the tag of the version', () => {
    expect(checkTag('v1.2.3')).toEqual({ status: 0, stderr: '' });
  });

  it.each(['', '1.2.3', 'v1.2.3-rc.1'])('refuses the tag "%s"', (tag) => {
    expect(checkTag(tag)).toEqual({ status: 1, stderr: `Expected a tag such as v0.4.0, but got '${tag}'.\n` });
  });

  it.each([
    ['package.json', '{ "version": "1.2.4" }', "the version in package.json is '1.2.4'"],
    ['apps/sdk/package.json', '{ "version": "1.2.4" }', "the version in apps/sdk/package.json is '1.2.4'"],
    [CHART, 'version: 1.2.4\nappVersion: 1.2.3\n', "the chart's version is '1.2.4'"],
    [CHART, 'version: 1.2.3\nappVersion: 1.2.4\n', "the chart's appVersion is '1.2.4'"],
    ['CHANGELOG.md', '## 1.2.3\n', "needs the heading '## 1.2.3 - YYYY-MM-DD'"],
  ])('refuses a release whose %s is %j', (path, text, message) => {
    expect(checkTag('v1.2.3', { [path]: text })).toEqual({ status: 1, stderr: expect.stringContaining(message) });
  });
});
