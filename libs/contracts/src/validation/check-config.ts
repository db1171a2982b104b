import {
  MAX_CHANGE_BYTES,
  MAX_CHANGE_KEYS,
  MAX_DOCUMENTS,
  MAX_KEY_BYTES,
  MAX_PRECONDITION_REVISIONS,
  MAX_REVEALED_SECRETS,
  MAX_SCHEMA_BYTES,
  MAX_VALUE_BYTES,
} from '../limits.js';
import type { FieldCheck } from '../operations/operation.js';
import { storedSecretBytes } from '../secrets.js';
import {
  checkBoolean,
  checkBytes,
  checkCount,
  checkKey,
  checkNoOthers,
  checkObject,
  checkOneOf,
  checkPositive,
  checkQueueName,
  checkText,
  type Fields,
} from './field-checks.js';
import { refuse, refuseTooLarge } from './invalid-request.js';
import type { RequestLimits } from './request-limits.js';

const WRITE_FIELDS = new Set(['key', 'value', 'ifRevision', 'secret']);
const REVIEWED_WRITE_FIELDS = new Set([...WRITE_FIELDS, 'replace']);
const SECRET_FIELDS = new Set(['key', 'value']);
const PRECONDITION_FIELDS = new Set(['type', 'revisions']);
const LOCK_FIELDS = new Set(['name', 'fencingToken']);

/** Comes before the checks of keys and prefixes, whose limit depends on it. */
export function checkNamespace(value: unknown, field: string): void {
  checkText(value, field, MAX_KEY_BYTES - 'config//'.length);
  if (value === '' || value.includes('/')) refuse(field, 'must not be empty or contain a slash');
}

export const checkPrefix: FieldCheck = (value, field, request) => checkTextWithin(value, field, maxKeyBytesOf(request));

export const checkSettingKey: FieldCheck = (value, field, request) =>
  checkKeyWithin(value, field, maxKeyBytesOf(request));

export const checkChanges: FieldCheck = (list, field, request, limits) => {
  if (!Array.isArray(list)) refuse(field, 'must be a list');
  if (list.length > MAX_CHANGE_KEYS)
    refuseTooLarge(field, `${list.length} keys in one change; the limit is ${MAX_CHANGE_KEYS}`);
  const keys = new Set<string>();
  let byteCount = 0;
  const maxKeyBytes = maxKeyBytesOf(request);
  for (const [index, each] of list.entries()) {
    const path = `${field}[${index}]`;
    const write = checkObject(each, path);
    checkNoOthers(write, request['op'] === 'configApply' ? REVIEWED_WRITE_FIELDS : WRITE_FIELDS, `${path}.`);
    checkKeyWithin(write['key'], `${path}.key`, maxKeyBytes);
    const name = String(write['key']);
    if (keys.has(name)) refuse(`${path}.key`, `${JSON.stringify(name)} is written twice`);
    keys.add(name);
    const { value, ifRevision, secret, replace } = write;
    if (replace !== undefined) checkBoolean(replace, `${path}.replace`);
    const storedBytes = checkStoredValue(value, `${path}.value`, secret, limits);
    if (ifRevision !== undefined) checkCount(ifRevision, `${path}.ifRevision`);
    if (secret !== undefined) checkBoolean(secret, `${path}.secret`);
    byteCount += Buffer.byteLength(name) + storedBytes;
  }
  if (byteCount > MAX_CHANGE_BYTES)
    refuseTooLarge(field, `${byteCount} bytes of keys and values in one change; the limit is ${MAX_CHANGE_BYTES}`);
};

export const checkSecrets: FieldCheck = (list, field, request) => {
  if (!Array.isArray(list)) refuse(field, 'must be a list');
  if (list.length > MAX_REVEALED_SECRETS)
    refuseTooLarge(field, `${list.length} secrets in one request; the limit is ${MAX_REVEALED_SECRETS}`);
  const maxKeyBytes = maxKeyBytesOf(request);
  for (const [index, each] of list.entries()) {
    const path = `${field}[${index}]`;
    const secret = checkObject(each, path);
    checkNoOthers(secret, SECRET_FIELDS, `${path}.`);
    checkKeyWithin(secret['key'], `${path}.key`, maxKeyBytes);
    checkBytes(secret['value'], `${path}.value`, MAX_VALUE_BYTES);
  }
};

/** Whether a write of one setting can be sent as a plain put or delete, which every cluster version supports. */
export const isPlainWrite = ({ secret, author, comment, ifLockHeld, force }: Fields): boolean =>
  secret === undefined && author === undefined && comment === undefined && ifLockHeld === undefined && force !== true;

export const checkPrecondition: FieldCheck = (value, field, request) => {
  const precondition = checkObject(value, field);
  checkNoOthers(precondition, PRECONDITION_FIELDS, `${field}.`);
  const { type, revisions } = precondition;
  checkOneOf(type, `${field}.type`, ['oneOf', 'noneOf']);
  if (!Array.isArray(revisions) || revisions.length > MAX_PRECONDITION_REVISIONS)
    refuse(`${field}.revisions`, `must be a list of at most ${MAX_PRECONDITION_REVISIONS} revisions`);
  for (const revision of revisions) checkCount(revision, `${field}.revisions`);
  if (!isPlainWrite(request) && (type !== 'oneOf' || revisions.length !== 1))
    refuse(
      'If-Match',
      'with secret, author, comment, force or ifLockHeld, use If-Match with one revision, or If-None-Match: *',
    );
};

/** Returns the bytes that the value takes when it is stored. Null deletes. */
export function checkStoredValue(
  value: unknown,
  field: string,
  secret: unknown,
  { maxValueBytes }: RequestLimits,
): number {
  if (value === null) return 0;
  checkBytes(value, field, maxValueBytes);
  const storedBytes = secret === true ? storedSecretBytes(value.byteLength) : value.byteLength;
  if (storedBytes > maxValueBytes)
    refuseTooLarge(field, `${storedBytes} bytes when encrypted; the limit is ${maxValueBytes}`);
  return storedBytes;
}

export const checkHeldLock: FieldCheck = (value, field) => {
  const lock = checkObject(value, field);
  checkNoOthers(lock, LOCK_FIELDS, `${field}.`);
  checkQueueName(lock['name'], `${field}.name`);
  checkPositive(lock['fencingToken'], `${field}.fencingToken`);
};

export const checkDocuments: FieldCheck = (list, field) => {
  if (!Array.isArray(list) || list.length === 0 || list.length > MAX_DOCUMENTS)
    refuse(field, `must list 1 to ${MAX_DOCUMENTS} document numbers`);
  for (const number of list) checkPositive(number, field);
};

export const checkSchema: FieldCheck = (value, field) => {
  if (value !== null) checkBytes(value, field, MAX_SCHEMA_BYTES);
};

/** The maximum length of a key after `config/<namespace>/`. */
const maxKeyBytesOf = ({ namespace }: Fields): number =>
  MAX_KEY_BYTES - Buffer.byteLength(`config/${String(namespace)}/`);

function checkTextWithin(value: unknown, field: string, maxKeyBytes: number): void {
  if (typeof value === 'string' && Buffer.byteLength(value) > maxKeyBytes)
    refuse(field, `must not be longer than ${maxKeyBytes} bytes in UTF-8 (${MAX_KEY_BYTES} with config/<namespace>/)`);
  checkText(value, field, maxKeyBytes);
}

function checkKeyWithin(value: unknown, field: string, maxKeyBytes: number): void {
  checkTextWithin(value, field, maxKeyBytes);
  checkKey(value, field);
}
