// Finds the hold that a fencing token belongs to, so that a fenced transaction can end with it.

/** A hold of any kind: of a lock, a timed lock, a leadership or a partition. */
export type TokenHold = {
  readonly fencingToken: number;
  readonly name: string;
  /** Aborts when the hold is lost or released. Unlike its `signal`, it does not abort when the holder is only asked to stop. */
  readonly ended: AbortSignal;
  /** The time until its own limit, or Infinity. */
  readonly limitMs: number;
};

type Source = Iterable<TokenHold> | Map<string, TokenHold>;

/** The holds whose functions enclose the caller, even if they have ended. The innermost is last. */
type Enclosing = () => readonly TokenHold[];

const sources = new Map<WeakRef<Source>, Enclosing | undefined>();

const holdsOf = (source: Source): TokenHold[] => [...(source instanceof Map ? source.values() : source)];

/** Makes a client's holds known for as long as it keeps `source`. */
export function registerHolds(source: Source, enclosing?: Enclosing): void {
  for (const each of sources.keys()) if (each.deref() === undefined) sources.delete(each);
  sources.set(new WeakRef(source), enclosing);
}

/** Undefined if the token is not of this process, or its hold has ended and the caller is outside that hold's function. */
export function holdOfToken(token: unknown, resource: string): TokenHold | undefined {
  const hasToken = (hold: TokenHold): boolean => hold.fencingToken === Number(token);
  for (const enclosing of new Set(sources.values())) {
    const hold = enclosing?.().findLast(hasToken);
    if (hold !== undefined) return hold;
  }
  const found = [...sources.keys()].flatMap((source) => holdsOf(source.deref() ?? []).filter(hasToken));
  // Two clusters can give the same token.
  return found.length === 1 ? found[0] : found.find(({ name }) => name === resource);
}
