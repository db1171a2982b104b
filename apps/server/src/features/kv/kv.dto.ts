import { ApiPropertyOptional } from '@nestjs/swagger';
import { IsString, ValidateIf } from 'class-validator';
import type { Consistency } from '@latchkey/contracts';
import {
  IsBase64Text,
  IsFlagText,
  IsLeaseId,
  IsListOf,
  IsNaturalText,
  IsOneOf,
  IsPositiveInteger,
  IsPrefix,
  IsTextLike,
  OptionalField,
} from '../../api/input/field-rules.js';

export class GetKeyQuery {
  @OptionalField() @IsNaturalText('Reads the state at this revision.') revision?: string;

  @OptionalField()
  @IsOneOf(
    ['linearizable', 'serializable'],
    'must be linearizable or serializable',
    'Default: linearizable. A serializable read needs no leader and may be stale.',
  )
  consistency?: Consistency;
}

export class ListKeysQuery extends GetKeyQuery {
  @OptionalField() @IsPrefix() prefix?: string;
  @OptionalField() @IsPrefix('The first key. With `to`, in place of `prefix`.') from?: string;
  @OptionalField() @IsPrefix('The end of the range, which is left out.') to?: string;
  @OptionalField() @IsNaturalText('The most entries to return.') limit?: string;
  @OptionalField() @IsFlagText('Omits the values.') keysOnly?: string;
}

/** The body of a put. It must have exactly one of `value` and `valueBase64`. */
export class PutKeyBody {
  @ValidateIf((body: PutKeyBody) => body.value !== undefined || body.valueBase64 === undefined)
  @IsString({ message: 'must be text (or give valueBase64)' })
  @ApiPropertyOptional({ type: 'string' })
  value?: string;

  @OptionalField() @IsBase64Text() valueBase64?: string;
}

export class PutKeyQuery {
  @OptionalField() @IsLeaseId() lease?: string;
}

export class TxnBody {
  @OptionalField() @IsListOf('TxnComparison') compare?: unknown[];
  @OptionalField() @IsListOf('TxnOperation') success?: unknown[];
  @OptionalField() @IsListOf('TxnOperation') failure?: unknown[];
}

export class CompactBody {
  @IsPositiveInteger() revision!: number;
}

export class WatchQuery {
  @OptionalField() @IsPrefix() prefix?: string;
  @OptionalField() @IsNaturalText('The first revision to send. Default: only future changes.') fromRevision?: string;

  /** Under another history a key watch gets COMPACTED, and a configuration watch a `reset`. */
  @OptionalField()
  @IsTextLike(
    /^[0-9a-f]{1,16}$/,
    'must be the historyId of /v1/status',
    'From /v1/status. Detects a cluster that was recreated or restored since.',
  )
  historyId?: string;
}
