export { acceptTls, type TlsMode, type TlsRefusal } from './accept-tls.js';
export { TlsCredentials } from './credentials.js';
export { readKeyPair, whyChainFails } from './key-material.js';
export { PEER_DOMAIN, peerName, whyNotPeer } from './peer-name.js';
export { readCertificates, TlsFileError } from './pem-file.js';
export { STOP_KEY_HEADER, stopKeyOf } from './stop-key.js';
