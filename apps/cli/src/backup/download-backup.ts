import { open, type FileHandle } from 'node:fs/promises';
import type { ErrorBody } from '@latchkey/contracts';
import type { Credentials } from '@latchkey/sdk-core';
import { CliError, failure, messageOf } from '../cli-error.js';
import { describeFailure, fetchWithCredentials, type Fetched } from '../client/fetch-with-credentials.js';
import { responsiveEndpoints } from '../client/responsive-endpoints.js';
import { ServiceError } from '../client/service-error.js';
import { createBackupFile, sizeText, type CheckedBackup, type NewBackupFile } from './backup-file.js';

const PATH = '/v1/backup';
/** A node saves its state before it sends the first byte; afterwards a pause of this length means that it hangs. */
const MAX_PAUSE_MS = 75_000;

export type DownloadOptions = NewBackupFile & {
  readonly endpoints: readonly string[];
  /** For finding a node that responds; the download may take longer. */
  readonly timeoutMs: number;
  readonly credentials?: Credentials;
  readonly maxPauseMs?: number;
  /** Receives the reason for each node that is skipped. */
  readonly onFailure?: (message: string) => void;
};

/**
 * Writes a backup of the cluster, made by the first node that can, to a file.
 * @throws CliError, ServiceError
 */
export async function downloadBackup(options: DownloadOptions): Promise<CheckedBackup> {
  return createBackupFile(options, (partial) => fetchFromAny(options, partial));
}

async function fetchFromAny(options: DownloadOptions, partial: string): Promise<void> {
  let last: ServiceError | null = null;
  let skipped = unavailable('no endpoint');
  const onSkipped = (endpoint: string, reason: unknown): void => {
    skipped = noResponse(endpoint, reason);
    options.onFailure?.(skipped.message);
  };
  const search = { ...options, credentials: options.credentials ?? {}, isWrite: false, onSkipped };
  for await (const endpoint of responsiveEndpoints(search)) {
    try {
      return await fetchFrom(endpoint, options, partial);
    } catch (error) {
      if (options.signal.aborted || !(error instanceof ServiceError) || error.retry === 'never') throw error;
      last = error;
      options.onFailure?.(error.message.includes(endpoint) ? error.message : `${endpoint}: ${error.message}`);
    }
  }
  throw last ?? skipped;
}

async function fetchFrom(
  endpoint: string,
  { signal, progress, credentials = {}, maxPauseMs = MAX_PAUSE_MS }: DownloadOptions,
  partial: string,
): Promise<void> {
  const pause = new AbortController();
  const onPause = (): void =>
    pause.abort(new DOMException(`no data received for ${maxPauseMs / 1_000} s`, 'TimeoutError'));
  const timer = setTimeout(onPause, maxPauseMs);
  const broken = (error: unknown): Error => {
    if (error instanceof CliError || signal.aborted) return failure(messageOf(error));
    return noResponse(endpoint, error);
  };
  try {
    progress?.(`waiting for a snapshot from ${endpoint}`);
    const response = await fetchWithCredentials(`${endpoint}${PATH}`, credentials, {
      signal: AbortSignal.any([signal, pause.signal]),
    });
    if (!response.ok) throw await refusalOf(endpoint, response);
    await writeFile(partial, response.body, (byteCount) => {
      timer.refresh();
      progress?.('downloading', sizeText(byteCount));
    });
  } catch (error) {
    throw error instanceof ServiceError ? error : broken(error);
  } finally {
    clearTimeout(timer);
  }
}

/** Durable when it resolves. */
async function writeFile(
  path: string,
  chunks: AsyncIterable<Uint8Array>,
  onChunk: (byteCount: number) => void,
): Promise<void> {
  const handle = await openForOwner(path);
  let byteCount = 0;
  try {
    for await (const chunk of chunks) {
      byteCount += chunk.length;
      onChunk(byteCount);
      await writeAll(handle, chunk, path);
    }
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** Creates the file readable only by its owner, because a backup has all of the cluster's data. */
async function openForOwner(path: string): Promise<FileHandle> {
  try {
    return await open(path, 'w', 0o600);
  } catch (error) {
    throw failure(`cannot write ${path}: ${messageOf(error)}`);
  }
}

async function writeAll(handle: FileHandle, chunk: Uint8Array, path: string): Promise<void> {
  try {
    // Unlike `write`, this writes the whole chunk. It continues at the handle's position.
    await handle.writeFile(chunk);
  } catch (error) {
    throw failure(`cannot write ${path}: ${messageOf(error)}`);
  }
}

async function refusalOf(endpoint: string, response: Fetched): Promise<ServiceError> {
  const answer: unknown = await response.json().catch(() => null);
  if (typeof answer === 'object' && answer !== null && 'code' in answer) {
    // The node's own error body; a proxy's would lack the code.
    return new ServiceError(answer as ErrorBody);
  }
  return unavailable(`cannot download a backup from ${endpoint}: HTTP status ${response.status}`);
}

const noResponse = (endpoint: string, reason: unknown): ServiceError =>
  unavailable(`cannot download a backup from ${endpoint}: ${describeFailure(endpoint, reason)}`);

const unavailable = (message: string): ServiceError =>
  new ServiceError({ code: 'UNAVAILABLE', message, retry: 'safe', details: {} });
