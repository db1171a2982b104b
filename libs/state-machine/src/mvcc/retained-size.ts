import { pastValueBytes } from './cold-record.js';
import { isTombstone, type KeyVersion } from './key-history.js';

const bytesOf = (version: KeyVersion): number =>
  version.key.length + (isTombstone(version) ? 0 : pastValueBytes(version));

/** Counts the current and past versions that a restart would load. No outcome or hash depends on it. */
export class RetainedSize {
  versionCount = 0;
  byteCount = 0;

  add(version: KeyVersion): void {
    this.versionCount += 1;
    this.byteCount += bytesOf(version);
  }

  remove(version: KeyVersion): void {
    this.versionCount -= 1;
    this.byteCount -= bytesOf(version);
  }
}
