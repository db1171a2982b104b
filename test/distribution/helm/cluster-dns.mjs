// Preloaded into the processes of a pod. Resolves the names in TEST_HOSTS and no others, and never asks a name server.
import dns from 'node:dns';
import { isIP } from 'node:net';

const hosts = JSON.parse(process.env.TEST_HOSTS);
const { lookup } = dns;

dns.lookup = (name, ...rest) => {
  const address = isIP(name) === 0 ? hosts[name] : name;
  if (address !== undefined) return lookup(address, ...rest);
  return process.nextTick(rest.at(-1), Object.assign(new Error(`ENOTFOUND ${name}`), { code: 'ENOTFOUND' }));
};
