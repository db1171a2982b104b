import { NotEquals } from 'class-validator';
import { NameMessage, WaitBody } from '../locks/locks.dto.js';
import { AnyJson, IsIdempotencyKey, IsLeaseId, IsText, IsWatchId, OptionalField } from '../../api/input/field-rules.js';

export class CampaignBody extends WaitBody {
  /** Shown to observers. Default: null. */
  @OptionalField() @AnyJson() value?: unknown;
}

export class ResignBody {
  @IsLeaseId() lease!: string;
}

export class ProclaimBody extends ResignBody {
  @NotEquals(undefined, { message: 'is required' }) @AnyJson() value!: unknown;
}

export class CampaignMessage extends CampaignBody {
  @IsText() name!: string;
  @OptionalField() @IsIdempotencyKey() idempotencyKey?: string;
}

export class ProclaimMessage extends ProclaimBody {
  @IsText() name!: string;
  @OptionalField() @IsIdempotencyKey() idempotencyKey?: string;
}

export class ResignMessage extends ResignBody {
  @IsText() name!: string;
  @OptionalField() @IsIdempotencyKey() idempotencyKey?: string;
}

export class WatchElectionMessage extends NameMessage {
  @OptionalField() @IsWatchId() watchId?: string;
}
