import { MAX_LEASE_TTL_MS, MIN_LEASE_TTL_MS } from '@latchkey/contracts';
import {
  IsDurationMs,
  IsFencingTokens,
  IsIdempotencyKey,
  IsLeaseId,
  IsText,
  OptionalField,
} from '../../api/input/field-rules.js';

export class GrantLeaseBody {
  @IsDurationMs(MIN_LEASE_TTL_MS, MAX_LEASE_TTL_MS, 'How long it stays valid. A renewal restarts that time.')
  ttlMs!: number;

  @OptionalField() @IsLeaseId('Default: chosen by the node.') id?: string;
}

export class LeaseTtlBody {
  @IsDurationMs(MIN_LEASE_TTL_MS, MAX_LEASE_TTL_MS, 'Counts from now, and from each later renewal.')
  ttlMs!: number;
}

export class KeepAliveBody {
  @OptionalField()
  @IsFencingTokens('Fencing tokens of the locks and leaderships that the caller believes it holds.')
  holding?: number[] | null;
}

export class GrantLeaseMessage extends GrantLeaseBody {
  @OptionalField() @IsIdempotencyKey() idempotencyKey?: string;
}

export class KeepAliveMessage extends KeepAliveBody {
  @IsText() id!: string;
}

export class LeaseMessage {
  @IsText() id!: string;
}

export class RevokeLeaseMessage extends LeaseMessage {
  @OptionalField() @IsIdempotencyKey() idempotencyKey?: string;
}
