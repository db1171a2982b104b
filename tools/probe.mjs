// Health check inside a container: exits with 0 if the node answers the given path with 200.
import { readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';

const { env } = process;
// Kubernetes may set the variable to the URL of a service.
const target = { host: '127.0.0.1', port: Number(env.LATCHKEY_CLIENT_PORT) || 7301, path: process.argv[2] };
const isMutual = env.LATCHKEY_CLIENT_TLS_CA_FILE && (env.LATCHKEY_CLIENT_TLS_MODE || 'mutual') === 'mutual';
const identity = isMutual && {
  cert: readFileSync(env.LATCHKEY_CERT || env.LATCHKEY_CLIENT_TLS_CERT_FILE),
  key: readFileSync(env.LATCHKEY_KEY || env.LATCHKEY_CLIENT_TLS_KEY_FILE),
};
// Like the kubelet, it does not verify the node: it sends no secret, and the certificate need not name loopback.
const request = env.LATCHKEY_CLIENT_TLS_CERT_FILE
  ? https.get({ ...target, ...identity, rejectUnauthorized: false })
  : http.get(target);
request.on('response', ({ statusCode }) => process.exit(statusCode === 200 ? 0 : 1));
request.on('error', ({ message }) => {
  process.stderr.write(`${message}\n`);
  process.exit(1);
});
