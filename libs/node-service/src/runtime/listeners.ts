/** The listeners for one kind of event, in the order in which they were added. */
export class Listeners<Event> {
  private readonly listeners = new Set<(event: Event) => void>();

  /** Adds a listener, and returns a function that removes it. */
  readonly add = (listener: (event: Event) => void): (() => void) => {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  };

  tell(event: Event): void {
    for (const listener of this.listeners) listener(event);
  }
}
