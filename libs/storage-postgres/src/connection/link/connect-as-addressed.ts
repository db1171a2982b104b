import { clientConfig, isTlsOptional, tlsFilesFromVariables } from './client-config.js';
import type { ConnectionParameters } from './connection-string.js';
import type { LinkConfig } from './database-link.js';
import { isTlsFailure, isTlsUnsupported } from './setup-advice.js';

type Connect<Connection> = (config: LinkConfig) => Promise<Connection>;

/**
 * Connects with TLS as the address and the PGSSL* variables ask. Those variables may be meant for another database of the
 * machine, so a server that passes the address's own checks without them is accepted, with a warning.
 */
export async function connectAsAddressed<Connection>(
  parameters: ConnectionParameters,
  connect: Connect<Connection>,
  warn: (message: string) => void,
): Promise<Connection> {
  const { variables, withFiles } = tlsFilesFromVariables(parameters);
  try {
    return await connectOnce(withFiles, connect);
  } catch (error) {
    if (variables.length === 0 || !isTlsFailure(error)) throw error;
    const connection = await connectOnce(parameters, connect).catch(() => Promise.reject(error));
    const advice = 'to require a file, name it in the database URL';
    warn(`${variables.join(', ')} ignored: the connection works only without (${error.message}); ${advice}`);
    return connection;
  }
}

async function connectOnce<Connection>(
  parameters: ConnectionParameters,
  connect: Connect<Connection>,
): Promise<Connection> {
  const config = clientConfig(parameters);
  try {
    return await connect(config);
  } catch (error) {
    if (!isTlsOptional(parameters) || !isTlsUnsupported(error)) throw error;
    return connect({ ...config, ssl: false });
  }
}
