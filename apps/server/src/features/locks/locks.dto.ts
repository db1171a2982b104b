import { ApiProperty } from '@nestjs/swagger';
import { ArrayNotEmpty, IsString } from 'class-validator';
import { LOCK_MODES, MAX_WAIT_MS, type LockMode } from '@latchkey/contracts';
import {
  AnyJson,
  IsDurationMs,
  IsFencingTokens,
  IsFlag,
  IsIdempotencyKey,
  IsInteger,
  IsLeaseId,
  IsOneOf,
  IsPrefix,
  IsText,
  OptionalField,
} from '../../api/input/field-rules.js';

const CALLER = 'Tells several holders under one lease apart.';

/** What every request that joins a queue has. */
export class WaitBody {
  @IsLeaseId() lease!: string;

  /** The default is not to wait, because a curl that hangs until a lock is free is more surprising than a 409. */
  @OptionalField()
  @IsDurationMs(0, MAX_WAIT_MS, 'Default: 0, which fails with LOCK_HELD instead of waiting.')
  waitMs?: number | null;

  @OptionalField()
  @IsFlag('Keeps the queue entry after a time-out or disconnect. Repeat the request to wait on, or release to give up.')
  stayQueued?: boolean | null;
}

class LockBody extends WaitBody {
  @OptionalField() @AnyJson('Any JSON, shown when the lock is inspected.') owner?: unknown;
  @OptionalField() @IsText(CALLER) caller?: string | null;

  @OptionalField()
  @IsInteger('Keeps the lock unavailable for this long if the lease expires while it is held.')
  lockDelayMs?: number | null;

  @OptionalField()
  @IsFencingTokens('Fencing tokens of the locks that the caller keeps while it waits, for deadlock detection.')
  holding?: number[] | null;
}

export class AcquireLockBody extends LockBody {
  @OptionalField()
  @IsOneOf(
    LOCK_MODES,
    'must be exclusive, shared or semaphore',
    'Default: semaphore if `permits` is given, otherwise exclusive.',
  )
  mode?: LockMode | null;

  @OptionalField() @IsInteger('The size of the semaphore.') permits?: number | null;
  @OptionalField() @IsInteger('The permits to take. Default: 1.') weight?: number | null;
}

export class AcquireAllBody extends LockBody {
  @IsString({ each: true, message: 'must be a list of lock names' })
  @ArrayNotEmpty({ message: 'must be a list of at least one lock name' })
  @ApiProperty({ type: [String] })
  names!: [string, ...string[]];
}

export class ReleaseLockBody {
  @IsLeaseId() lease!: string;
  @OptionalField() @IsText(CALLER) caller?: string | null;
}

export class ListLocksQuery {
  @OptionalField() @IsPrefix() prefix?: string;
}

export class NameMessage {
  @IsText() name!: string;
}

export class AcquireMessage extends AcquireLockBody {
  @IsText() name!: string;
  @OptionalField() @IsIdempotencyKey() idempotencyKey?: string;
}

export class ReleaseMessage extends ReleaseLockBody {
  @IsText() name!: string;
  @OptionalField() @IsIdempotencyKey() idempotencyKey?: string;
}
