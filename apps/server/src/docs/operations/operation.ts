import * as z from 'zod';
import type { ErrorCode } from '@latchkey/contracts';

/** What Swagger cannot derive from a route's handler and DTOs. */
export type Operation = {
  /** The method name in generated clients. Never rename one. */
  readonly id: string;
  readonly summary: string;
  readonly description?: string;
  /** In addition to those that any route may return. */
  readonly errors?: readonly ErrorCode[];
  /** Needs no credentials even when authentication is on. */
  readonly isPublic?: true;
} & (
  | { readonly response: z.ZodType }
  /** The `data` of each server-sent event. */
  | { readonly events: z.ZodType }
  | { readonly mediaTypes: readonly string[] }
);

export type OperationGroup = {
  readonly tag: string;
  readonly description: string;
  /** By method and path, such as `GET /v1/kv/{key}`. */
  readonly operations: Readonly<Record<string, Operation>>;
};

/** The schemas that appear under `components`. */
export const COMPONENTS = z.registry<{ id: string }>();

/** Gives a schema its type name in generated clients. */
export function named<Schema extends z.ZodType>(id: string, schema: Schema): Schema {
  COMPONENTS.add(schema, { id });
  return schema;
}

export const componentUri = (id: string): string => `#/components/schemas/${id}`;
