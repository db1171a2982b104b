import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { codeBlocks, readDocuments } from './documents.js';

it('the documented settings workflow runs only the code of main, and deploys only on a push', () => {
  const blocks = readDocuments(/^docs\/.*\.md$/).flatMap((page) => codeBlocks(page, /^yaml$/));
  const { on, jobs } = parse(blocks.find(({ info }) => info?.includes('workflows/settings.yml'))?.text ?? '');
  expect(Object.keys(on)).toEqual(['pull_request_target', 'push', 'schedule']);
  expect(jobs.plan.environment).toBe('settings-review');
  expect(jobs.plan.steps[0].with).toMatchObject({ ref: 'main', 'persist-credentials': false });
  expect(jobs.sync).toMatchObject({ if: "github.event_name == 'push'", environment: 'settings-deploy' });
});
