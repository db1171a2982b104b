import { clientConfig, isTlsOptional } from './client-config.js';
import type { ConnectionParameters } from './connection-string.js';
import type { LinkConfig } from './database-link.js';
import { isTlsUnsupported } from './setup-advice.js';

/** Connects with TLS as the address and the PGSSL* variables ask, and without it only if they allow that. */
export async function connectAsAddressed<Connection>(
  parameters: ConnectionParameters,
  connect: (config: LinkConfig) => Promise<Connection>,
): Promise<Connection> {
  const config = clientConfig(parameters);
  try {
    return await connect(config);
  } catch (error) {
    if (!isTlsOptional(parameters) || !isTlsUnsupported(error)) throw error;
    return connect({ ...config, ssl: false });
  }
}
