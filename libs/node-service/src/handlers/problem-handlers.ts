import type { PROBLEM_OPERATIONS } from '@latchkey/contracts';
import { audienceFor, leaseId, leaseNeed, queueNeed, rangesOfPath } from '@latchkey/state-machine';
import { settingKey } from '../config/settings/config-command.js';
import type { Handlers } from './handler.js';
import { bytesOfText } from '../wire/key-text.js';

export const PROBLEM_HANDLERS = {
  holdReport: {
    needs: ({ space, names, lease }) => [
      ...names.map((name) => queueNeed('lock', space, bytesOfText(name))),
      ...(lease === undefined ? [] : [leaseNeed(leaseId(lease))]),
    ],
    read: ({ reports }, request) => {
      reports?.tell({ hold: { ...request, names: request.names.map(bytesOfText) } });
      return {};
    },
  },
  configStartFailed: {
    needs: ({ lease, namespaces, path }) => [
      leaseNeed(leaseId(lease)),
      ...namespaces
        .flatMap((namespace) => rangesOfPath(settingKey(namespace), bytesOfText(path)))
        .map((range) => ({ permission: 'read' as const, range })),
    ],
    run: async ({ reports, reader, clock }, request, { origin: { credential = '' } }) => {
      const prefixes = request.namespaces.map((namespace) => settingKey(namespace));
      const audience = audienceFor(
        reader.auth.actor(credential, clock.wallTimeMs()),
        reader.readers.ofSession(leaseId(request.lease)),
        prefixes,
      );
      const view = { prefixes, path: bytesOfText(request.path), isLayered: request.layered ?? false };
      const verdict = {
        revision: 0,
        rejectedRevision: Math.min(request.rejectedRevision, reader.revision),
        reason: bytesOfText(request.reason),
      };
      const sender = { leaseId: leaseId(request.lease), readerId: 0, identity: '', credential: '', audience };
      reports?.tell({ failedStart: { ...view, ...verdict, ...sender } });
      return {};
    },
  },
} satisfies Handlers<typeof PROBLEM_OPERATIONS>;
