import { freePorts } from '../../../support/launcher/free-ports.js';
import type { CheckedApi } from '../checked-api.js';

export async function tourCluster(api: CheckedApi): Promise<void> {
  for (const id of ['getHealth', 'getReadiness', 'getMetrics', 'getStatus', 'downloadBackup']) await api.ok(id);
  const [port] = await freePorts(1);
  await api.ok('addMember', { body: { id: 'n2', peerUrl: `http://127.0.0.1:${port}` } });
  await api.ok('listMembers');
  await api.ok('getClusterHealth');
  await api.ok('listProblems');
  await api.fails('UNAVAILABLE', 'promoteMember', { id: 'n2' });
  await api.ok('promoteMember', { id: 'n1' });
  await api.ok('removeMember', { id: 'n2' });
  await api.fails('NOT_FOUND', 'removeMember', { id: 'n2' });
  await api.ok('transferLeadership', { body: { to: 'n1' } });
  await api.ok('askSafeToStop', { body: { id: 'n1', shutdown: true } });
  await api.fails('NOT_FOUND', 'askSafeToStop', { body: { id: 'n2' } });
}

export async function tourDocumentation(api: CheckedApi): Promise<void> {
  await api.ok('getDocsPage');
  for (const file of ['openapi.json', 'start.js', 'swagger-ui.css', 'favicon-32x32.png'])
    await api.ok('getDocsFile', { file });
  await api.fails('NOT_FOUND', 'getDocsFile', { file: 'absent' });
}
