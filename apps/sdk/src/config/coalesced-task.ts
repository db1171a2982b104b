/** Runs a task whenever asked, but one run at a time: all requests that come during a run share the next one. */
export class CoalescedTask {
  #last: Promise<void> = Promise.resolve();
  #isQueued = false;

  /** @param task must not reject */
  constructor(private readonly task: () => Promise<void>) {}

  /** Resolves at the end of a run that began after this call. */
  request(): Promise<void> {
    if (this.#isQueued) return this.#last;
    this.#isQueued = true;
    return (this.#last = this.#last.then(() => {
      this.#isQueued = false;
      return this.task();
    }));
  }
}
