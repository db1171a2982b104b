/** One page of rows that passed verification. */
export type VerifiedPage = {
  readonly table: string;
  readonly rowCount: number;
  /** The size of the verified rows. May be 0 for a page that checks only the identity, or row counts and totals. */
  readonly byteCount: number;
  /** The statements that the page took. A store that shares its database gives this to have them spread over time. */
  readonly statementCount?: number;
};

/** Scrubs the store for corruption that would otherwise go unnoticed until the next restart (FAILURE-MODES 29, 34). */
export interface StoreVerifier {
  /**
   * Makes one pass over the identity, the log and the checkpoint, and yields at least one page for each. A page covers
   * about `maxBytesPerPage`, but at least one row. Each page is checked when it is requested, so the caller sets the
   * pace. Between pages the verifier holds at most a connection: no transaction and no lock. May overlap any other call
   * of the stores.
   * @throws LogStoreError `corrupt`, naming the table and, if one row is at fault, the row; `unavailable`, also if the
   *   store was reloaded meanwhile; `fenced`
   */
  verify(options: { readonly maxBytesPerPage: number }): AsyncIterable<VerifiedPage>;
}
