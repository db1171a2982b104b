import { applyDecorators } from '@nestjs/common';
import { ApiProperty } from '@nestjs/swagger';
import { Length } from 'class-validator';
import { MAX_KEY_BYTES, type WireQueueSpace } from '@latchkey/contracts';
import {
  IsFlagText,
  IsNaturalText,
  IsOneOf,
  IsPrefix,
  IsTextLike,
  OptionalField,
} from '../../api/input/field-rules.js';

const IsName = (description: string): PropertyDecorator =>
  applyDecorators(
    Length(1, MAX_KEY_BYTES, { message: `must be text of 1 to ${MAX_KEY_BYTES} bytes` }),
    ApiProperty({ type: 'string', description }),
  );

export class BrowseQuery {
  @OptionalField() @IsPrefix('Only names that contain this text, in any case.') search?: string;
  @OptionalField() @IsNaturalText('The entries to skip.') offset?: string;

  @OptionalField()
  @IsTextLike(/^([1-9]\d?|1\d\d|200)$/, 'must be an integer from 1 to 200', 'The most entries to return.')
  limit?: string;
}

export class BrowseLocksQuery extends BrowseQuery {
  @OptionalField() @IsFlagText("Counts the locks of a partition group in its coordinator's entry.") grouped?: string;
  @OptionalField() @IsFlagText('Lists the locks that are problems first.') problemsFirst?: string;
}

export class BrowseSettingsQuery extends BrowseQuery {
  @OptionalField()
  @IsPrefix('A path that ends with a slash. Default: the root, whose folders are the namespaces.')
  folder?: string;
}

export class BrowseSettingQuery {
  @IsName('The namespace and key, joined by a slash.') path!: string;
}

export class BrowseQueueQuery {
  @IsOneOf(['locks', 'elections'], 'must be locks or elections', 'The kind of queue.') space!: WireQueueSpace;
  @IsName('The lock or election.') name!: string;
}

export class BrowseSyncedQuery {
  @IsTextLike(/^[^/]+$/, 'must be a name without a slash', 'The namespace.') namespace!: string;
  @OptionalField() @IsPrefix('Only keys that start with this text.') prefix?: string;
}
