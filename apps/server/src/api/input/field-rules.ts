// The fields of DTOs. Each decorator validates a field and describes the same rule in the OpenAPI document.
import { applyDecorators } from '@nestjs/common';
import { ApiProperty, ApiPropertyOptional, getSchemaPath, type ApiPropertyOptions } from '@nestjs/swagger';
import {
  IsArray,
  IsBoolean,
  IsIn,
  IsInt,
  IsOptional,
  IsString,
  Length,
  Matches,
  Max,
  MaxLength,
  Min,
} from 'class-validator';
import { MAX_IDEMPOTENCY_KEY_CHARACTERS, MAX_KEY_BYTES } from '@latchkey/contracts';
import type { SchemaName } from '../responses/api-schemas.js';
import { BASE64 } from '../../json/base64-text.js';

export const MAX_WATCH_ID_CHARACTERS = 1_024;
const TEXT = { message: 'must be text' };
const INTEGER = { message: 'must be an integer' };
/** The schema of an integer. Without a format, generators for typed languages choose 32 bits. */
const INT64 = { type: 'integer', format: 'int64' } as const;
/** Swagger refuses a property without any type. */
const ANY_JSON = [
  { type: 'string' },
  { type: 'number' },
  { type: 'boolean' },
  { type: 'array', items: {} },
  { type: 'object', additionalProperties: true, nullable: true },
];

/** The first rule that fails is reported. */
const field = (
  schema: ApiPropertyOptions,
  description: string | undefined,
  ...rules: readonly PropertyDecorator[]
): PropertyDecorator =>
  applyDecorators(...rules, ApiProperty(description === undefined ? schema : { ...schema, description }));

/** Like `IsOptional`, it also lets null pass. */
export const OptionalField = (): PropertyDecorator => applyDecorators(IsOptional(), ApiPropertyOptional());

export const IsText = (description?: string): PropertyDecorator =>
  field({ type: 'string' }, description, IsString(TEXT));

export const IsTextLike = (pattern: RegExp, message: string, description?: string): PropertyDecorator =>
  field({ type: 'string', pattern: pattern.source }, description, Matches(pattern, { message }));

export const IsOneOf = (values: readonly string[], message: string, description: string): PropertyDecorator =>
  field({ type: 'string', enum: [...values] }, description, IsIn(values, { message }));

export const IsFlag = (description?: string): PropertyDecorator =>
  field({ type: 'boolean' }, description, IsBoolean({ message: 'must be true or false' }));

export const IsInteger = (description?: string): PropertyDecorator => field(INT64, description, IsInt(INTEGER));

export const IsPositiveInteger = (description?: string): PropertyDecorator =>
  field({ ...INT64, minimum: 1 }, description, Min(1, { message: 'must be 1 or more' }), IsInt(INTEGER));

export function IsDurationMs(minimum: number, maximum: number, description: string): PropertyDecorator {
  const range = { message: `must be between ${minimum} and ${maximum} ms` };
  return field({ ...INT64, minimum, maximum }, description, Max(maximum, range), Min(minimum, range), IsInt(INTEGER));
}

export const IsFencingTokens = (description: string): PropertyDecorator =>
  field(
    { type: 'array', items: INT64 },
    description,
    IsInt({ each: true, message: 'must be a list of fencing tokens' }),
  );

/** A list whose items the node service validates. */
export const IsListOf = (item: SchemaName, message = 'must be a list'): PropertyDecorator =>
  field({ type: 'array', items: { $ref: getSchemaPath(item) } }, undefined, IsArray({ message }));

/** It has no rule of its own: combine it with `OptionalField` or a rule that requires it. */
export const AnyJson = (description?: string): PropertyDecorator => field({ anyOf: ANY_JSON }, description);

export const IsLeaseId = (description = 'The id of a lease.'): PropertyDecorator =>
  IsTextLike(/^[0-7][0-9a-f]{15}$/, 'must be a lease id: 16 lower-case hex digits', description);

export const IsBase64Text = (description?: string): PropertyDecorator =>
  IsTextLike(BASE64, 'must be base64', description);

export const IsPrefix = (description = 'Only names that start with this text.'): PropertyDecorator =>
  field(
    { type: 'string', maxLength: MAX_KEY_BYTES },
    description,
    IsString(TEXT),
    MaxLength(MAX_KEY_BYTES, { message: `must not be longer than ${MAX_KEY_BYTES} bytes` }),
  );

/** A number in a query, where everything is text. It is below 2^53, and so exact. */
export const IsNaturalText = (description: string): PropertyDecorator =>
  IsTextLike(/^\d{1,15}$/, 'must be a non-negative integer of at most 15 digits', description);

export const IsFlagText = (description: string): PropertyDecorator =>
  IsTextLike(/^(true|false)$/, 'must be true or false', description);

// The rest is for Socket.IO messages, which add to a route's body what the route takes from its path and headers.

export const IsWatchId = (): PropertyDecorator =>
  Length(1, MAX_WATCH_ID_CHARACTERS, { message: `must be text of 1 to ${MAX_WATCH_ID_CHARACTERS} characters` });

export function IsRevision(min: number): PropertyDecorator {
  const options = { message: `must be a revision: an integer of ${min} or more` };
  return applyDecorators(IsInt(options), Min(min, options), Max(Number.MAX_SAFE_INTEGER, options));
}

export function IsIdempotencyKey(): PropertyDecorator {
  const options = { message: `must be 1 to ${MAX_IDEMPOTENCY_KEY_CHARACTERS} visible ASCII characters` };
  return applyDecorators(Length(1, MAX_IDEMPOTENCY_KEY_CHARACTERS, options), Matches(/^[!-~]+$/, options));
}
