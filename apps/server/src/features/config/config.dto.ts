import { applyDecorators } from '@nestjs/common';
import { ApiProperty, ApiPropertyOptional, getSchemaPath } from '@nestjs/swagger';
import { IsObject, Matches, NotEquals, ValidateIf } from 'class-validator';
import { MAX_LAYERS, type ChangeContext, type RolloutPlan } from '@latchkey/contracts';
import { GetKeyQuery, WatchQuery } from '../kv/kv.dto.js';
import {
  AnyJson,
  IsFlag,
  IsFlagText,
  IsIdempotencyKey,
  IsNaturalText,
  IsPositiveInteger,
  IsPrefix,
  IsRevision,
  IsText,
  IsTextLike,
  IsWatchId,
  OptionalField,
} from '../../api/input/field-rules.js';

const REVEAL = 'Returns secrets in plain text. Needs the reveal permission.';

export const IsGivenJson = (description?: string): PropertyDecorator =>
  applyDecorators(NotEquals(undefined, { message: 'is missing' }), AnyJson(description));

export const IsSecretFlag = (): PropertyDecorator =>
  IsFlag('true encrypts the value. Replacing a secret with plain text takes an explicit false.');

/** The node service validates its fields. */
export const IsRolloutPlan = (): PropertyDecorator =>
  applyDecorators(
    IsObject({ message: 'must be an object with stages' }),
    ApiProperty({ allOf: [{ $ref: getSchemaPath('RolloutPlan') }] }),
  );

/** Null is refused, so that a roll-out is never skipped by mistake. */
export const OptionalRolloutPlan = (): PropertyDecorator =>
  applyDecorators(
    ValidateIf((_, value) => value !== undefined),
    IsRolloutPlan(),
    ApiPropertyOptional({ description: 'Starts a roll-out of the changes instead of storing them.' }),
  );

export class RevealQuery {
  @OptionalField() @IsFlagText(REVEAL) reveal?: string;
}

const STRICT = 'Stores nothing if there is a warning. Needs the read permission too.';

const FORCE = 'Writes even if a reader rejects the change, none would see it, or its text is altered.';

export class ChangeNote {
  @OptionalField() @IsText('Recorded in the history.') author?: string;
  @OptionalField() @IsText('Recorded in the history.') comment?: string;
}

export class DeleteConfigQuery extends ChangeNote {
  @OptionalField() @IsFlagText(STRICT) strict?: string;
  @OptionalField() @IsFlagText(FORCE) force?: string;
}

export class GuardedChange extends ChangeNote {
  @OptionalField() @IsFlag(STRICT) strict?: boolean;
  @OptionalField() @IsFlag(FORCE) force?: boolean;

  /** The node service validates its fields. Null is refused, so that a guard is never skipped by mistake. */
  @ValidateIf((_, value) => value !== undefined)
  @IsObject({ message: 'must be an object with name and fencingToken' })
  @ApiPropertyOptional({ allOf: [{ $ref: getSchemaPath('LockGuard') }] })
  ifLockHeld?: NonNullable<ChangeContext['ifLockHeld']>;
}

export class PutConfigBody extends GuardedChange {
  @IsGivenJson() value: unknown;
  @OptionalField() @IsSecretFlag() secret?: boolean;
  @OptionalField() @IsFlag('Also deletes the keys below, in the same revision.') replace?: boolean;
}

export class GetConfigQuery extends GetKeyQuery {
  @OptionalField() @IsFlagText(REVEAL) reveal?: string;
}

export class ListConfigQuery extends RevealQuery {
  @OptionalField() @IsPrefix() prefix?: string;
}

export class ConfigHistoryQuery extends RevealQuery {
  @OptionalField() @IsNaturalText('Only entries before this position, for the next page.') before?: string;
}

export const PARTIAL = 'Allows it to leave the rest of a commit, or a changed key below or above the restored one.';

export class RollbackBody extends GuardedChange {
  @IsPositiveInteger() revision!: number;
  @OptionalField() @IsFlag(PARTIAL) partial?: boolean;
  @OptionalRolloutPlan() rollout?: RolloutPlan;
}

export class ConfigWatchQuery extends WatchQuery {
  @OptionalField() @IsFlagText(REVEAL) reveal?: string;
}

export class LayersQuery extends ListConfigQuery {
  @IsTextLike(
    new RegExp(`^[^,/]+(,[^,/]+){0,${MAX_LAYERS - 1}}$`),
    `must be 1 to ${MAX_LAYERS} namespaces, separated by commas`,
    'Separated by commas. For each key, the last namespace that has it wins.',
  )
  namespaces!: string;
}

export class GetSettingMessage {
  @IsText() namespace!: string;
  @IsText() key!: string;
  @OptionalField() @IsRevision(1) revision?: number;
  @OptionalField() @IsFlag() reveal?: boolean;
}

export class ListSettingsMessage {
  @IsText() namespace!: string;
  @OptionalField() @IsText() prefix?: string;
  @OptionalField() @IsFlag() reveal?: boolean;
}

export class SetSettingMessage extends PutConfigBody {
  @IsText() namespace!: string;
  @IsText() key!: string;
  @OptionalField() @IsRevision(0) ifRevision?: number;
  @OptionalField() @IsIdempotencyKey() idempotencyKey?: string;
}

export class DeleteSettingMessage extends GuardedChange {
  @IsText() namespace!: string;
  @IsText() key!: string;
  @OptionalField() @IsRevision(0) ifRevision?: number;
  @OptionalField() @IsIdempotencyKey() idempotencyKey?: string;
}

export class WatchSettingsMessage extends ListSettingsMessage {
  @OptionalField() @IsWatchId() watchId?: string;
  @OptionalField() @IsRevision(1) fromRevision?: number;

  @OptionalField()
  @Matches(/^[0-9a-f]{1,16}$/, { message: 'must be the historyId of an earlier event' })
  historyId?: string;

  /** Without `fromRevision`, starts with all current settings. */
  @OptionalField() @IsFlag() snapshot?: boolean;
}
