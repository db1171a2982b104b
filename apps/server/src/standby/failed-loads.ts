/** Longer than a load that waits for its timeout, and another process's attempt. */
const REMEMBER_MS = 60_000;
const TOO_MANY_CONNECTIONS = '53300';

const lacksConnections = (error: unknown): boolean =>
  error instanceof Error && (('code' in error && error.code === TOO_MANY_CONNECTIONS) || lacksConnections(error.cause));

/**
 * Turns off the renewals during a load while loads fail. They would keep a process ready that cannot serve, and
 * under a limit that the preview cannot see they may take the connection that the load lacks.
 * A single failure, as from a restart of the database, leaves them on.
 */
export class FailedLoads {
  private lastAtMs = -Infinity;
  private isPersistent = false;

  get allowsRenewals(): boolean {
    return !(this.isPersistent && this.isRecent);
  }

  follow(load: Promise<unknown>): void {
    load.then(
      () => (this.lastAtMs = -Infinity),
      (error: unknown) => {
        this.isPersistent = this.isRecent || lacksConnections(error);
        this.lastAtMs = performance.now();
      },
    );
  }

  private get isRecent(): boolean {
    return performance.now() - this.lastAtMs < REMEMBER_MS;
  }
}
