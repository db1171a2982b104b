/** What a soak does to the servers of one kind of deployment. */
export interface Faults {
  /** A run must get through each of them. */
  readonly kinds: readonly string[];
  readonly intervalMs: number;
  /** Whether faults are left out at this minute of the run. */
  isCalm(minute: number): boolean;
  /**
   * Resolves when all servers have recovered.
   * @param announce takes a line for the report
   * @returns the fault's kind
   */
  strike(round: number, announce: (text: string) => void): Promise<string>;
  /** Called between faults, with the present leader. */
  settle?(leader: string | null): Promise<void>;
}
