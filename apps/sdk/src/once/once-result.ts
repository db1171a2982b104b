type Method = (...args: never[]) => unknown;

/** What `JSON.parse(JSON.stringify(value))` gives, or `never` for a value that `runOnce` cannot store. */
export type AsJson<Value> = Value extends { toJSON(): infer Json }
  ? Json
  : Value extends Method | bigint | symbol | ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>
    ? never
    : Value extends readonly unknown[]
      ? { [Index in keyof Value]: AsJson<Value[Index]> }
      : Value extends object
        ? { [Key in keyof Value as Value[Key] extends Method ? never : Key]: AsJson<Value[Key]> }
        : Value;

/**
 * What `runOnce` resolves to: the function's result as JSON. If that cannot be stored, the caller that ran the function gets
 * the result itself, and the others get an object that throws when it is used.
 */
export type RunOnceResult<Result> = Result | (AsJson<Result> extends Result ? never : AsJson<Result>);
