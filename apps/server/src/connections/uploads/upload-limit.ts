import { LARGE_BYTES } from '@latchkey/bytes';
import { Inject, Injectable } from '@nestjs/common';
import { MAX_FRAME_BYTES } from '@latchkey/contracts';
import { ClusterNode, type ConnectionSlot } from '@latchkey/node-service';
import { SOCKET_BYTES_PER_TURN } from '@latchkey/scheduler';
import { UploadPool } from './upload-pool.js';

/** A body or message of up to this size needs no reservation, so large ones cannot delay it. */
export const SMALL_UPLOAD_BYTES = LARGE_BYTES / 2;
/** All large uploads that are in flight on one node. */
export const MAX_UPLOADING_BYTES = 32 * 1024 * 1024;
/**
 * No upload starts while the log's backlog is this large. Large writes are parsed faster than they are written and
 * applied, and the log keeps the difference in memory.
 */
const MAX_BACKLOG_BYTES = 16 * 1024 * 1024;

/** Bounds the memory of the large bodies and messages that a node is receiving or has yet to parse, on all fronts together. */
@Injectable()
export class UploadLimit {
  private readonly authenticated: UploadPool = new UploadPool(
    { maxBytes: MAX_UPLOADING_BYTES, maxWaiting: 1_024, bytesPerTurn: SOCKET_BYTES_PER_TURN },
    () => this.node.replica.backlogBytes() >= MAX_BACKLOG_BYTES,
  );
  /**
   * The pool for provisional connections. They are not refused outright, because this node may not have applied the
   * sender's new token yet.
   */
  private readonly provisional = new UploadPool({
    maxBytes: MAX_FRAME_BYTES,
    maxWaiting: 64,
    bytesPerTurn: SOCKET_BYTES_PER_TURN,
  });

  constructor(@Inject(ClusterNode) private readonly node: ClusterNode) {}

  poolOf(slot: ConnectionSlot | undefined): UploadPool {
    return slot?.isProvisional === false ? this.authenticated : this.provisional;
  }
}
