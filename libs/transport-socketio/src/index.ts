export { CodecError } from './codec/codec-error.js';
export { assembleFrame, decodeFrame, encodeMessage, type EncodedMessage } from './codec/peer-codec.js';
export type { SocketIoPacket } from './socket/control-packet.js';
export { decodeControl, encodeControl, packetType } from './socket/control-packet.js';
export type { SocketIoTransport, SocketIoTransportOptions } from './socketio-transport.js';
export { createSocketIoTransport } from './socketio-transport.js';
