import type { Evidence } from './evidence.js';
import { findingsOfWarnings, warning, type Finding } from './finding.js';

export function checkCertificates(evidence: Evidence): Finding[] {
  return [
    ...findingsOfWarnings(evidence, ['CERTIFICATE_EXPIRING'], {
      severity: 'warning',
      action: 'Issue a new one with "latchkey cert" or your own CA. The node loads it without a restart.',
    }),
    ...findingsOfWarnings(evidence, ['TLS_FILES_REFUSED', 'TRUST_FILE_REFUSED'], {
      severity: 'warning',
      action: 'Put valid files in their place. The node loads them without a restart.',
    }),
  ];
}

export function checkSecrets(evidence: Evidence): Finding[] {
  return [
    ...findingsOfWarnings(evidence, ['SECRETS_UNREADABLE'], {
      severity: 'error',
      action:
        'Append the original key to the key file of the node, in place of any key with its id, and restart it. If that key is lost, set those secrets again.',
    }),
    ...findingsOfWarnings(evidence, ['ENCRYPTION_KEYS_DIFFER'], {
      severity: 'error',
      action: 'Give every node the same key file, with every key that is in use, and restart those that you changed.',
    }),
    ...findingsOfWarnings(evidence, ['SECRET_FILE_LOST'], {
      severity: 'error',
      action:
        'Unless you retired that key, put the file back before the node stops. If there is no copy of a key, read the secrets now, and set them again under a new key.',
    }),
  ];
}

export function checkAccess(evidence: Evidence): Finding[] {
  const issuers = findingsOfWarnings(evidence, ['ISSUER_UNREACHABLE'], {
    severity: 'warning',
    action: "Check the issuer, its rule's caFile and bearerFile, and the node's HTTPS_PROXY and NO_PROXY.",
  });
  const open = evidence.nodes
    .filter(({ status }) => status.warnings?.some(({ code }) => code === 'NO_AUTHENTICATION') === true)
    .map(({ status }) => status.nodeId);
  if (open.length === 0) return issuers;
  return [
    ...issuers,
    warning(
      open,
      `authentication is off, and anyone who can reach ${open.join(', ')} over the network has full access`,
      'Give each client a token with "latchkey token create", then run "latchkey auth enable".',
    ),
  ];
}
