import { LogStoreError } from '@latchkey/replica';

/** Whether waiting, or another claim, may cure the error. */
export const isTransient = (error: unknown): error is LogStoreError =>
  error instanceof LogStoreError && ['fenced', 'unavailable', 'outcomeUnknown'].includes(error.code);

export const isDamage = (error: unknown): boolean => error instanceof LogStoreError && error.code === 'corrupt';
