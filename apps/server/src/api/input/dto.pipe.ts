import { Injectable, type ArgumentMetadata, type PipeTransform, type Type } from '@nestjs/common';
import { validateSync, type ValidationError, type ValidatorOptions } from 'class-validator';
import { wireError } from '@latchkey/node-service';
import { MAX_REQUEST_FIELDS } from '../../json/json-outline.js';

const FORBIDDEN_NAMES: ReadonlySet<string> = new Set(['__proto__', 'constructor', 'prototype']);
const MAX_SHOWN_CHARACTERS = 64;
/** A parameter without a DTO class accepts no field, instead of all. */
const OPTIONS: ValidatorOptions = {
  whitelist: true,
  forbidNonWhitelisted: true,
  forbidUnknownValues: false,
  stopAtFirstError: true,
};

/**
 * Checks a body, query or payload against its DTO class, and names the first wrong or unknown field.
 *
 * It checks only the top level. A field may hold megabytes of a user's JSON: walking that would block the event loop,
 * and Nest's `ValidationPipe` would delete keys such as `constructor` from it.
 */
@Injectable()
export class DtoPipe implements PipeTransform {
  /** Most queries are empty, and validating even that takes a tenth of a request's time. */
  private readonly validWhenEmpty = new Set<Type>();

  /** @throws WireError */
  transform(value: unknown, { metatype: type = Object }: ArgumentMetadata): object {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) throw notAnObject();
    const isEmpty = Object.keys(value).length === 0;
    if (isEmpty && this.validWhenEmpty.has(type)) return new type();
    const dto: object = shallowInstance(type, value);
    const [problem] = validateSync(dto, OPTIONS);
    if (problem !== undefined) throw errorOf(problem);
    if (isEmpty) this.validWhenEmpty.add(type);
    return dto;
  }
}

/**
 * Copies the fields into a DTO. No DTO has more fields than the cap, so one more is enough to find an unknown one.
 * @throws WireError
 */
function shallowInstance<Dto>(type: Type<Dto>, fields: unknown): Dto {
  const dto = new type();
  for (const name of Object.keys(Object(fields)).slice(0, MAX_REQUEST_FIELDS + 1)) {
    if (FORBIDDEN_NAMES.has(name)) throw unknownField(name);
    Object(dto)[name] = Object(fields)[name];
  }
  return dto;
}

function errorOf({ property, constraints = {} }: ValidationError): Error {
  if ('whitelistValidation' in constraints) return unknownField(property);
  const [message = 'is not valid'] = Object.values(constraints);
  return wireError('INVALID_ARGUMENT', `${property}: ${message}`, { field: property });
}

export const notAnObject = (): Error => wireError('INVALID_ARGUMENT', 'body: must be a JSON object', { field: 'body' });

export function unknownField(name: string): Error {
  const field = name.slice(0, MAX_SHOWN_CHARACTERS);
  return wireError('INVALID_ARGUMENT', `${field}: unknown field`, { field });
}
