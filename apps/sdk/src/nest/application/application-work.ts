import type { StartedWork } from '../../work/started-work.js';
import type { Work } from '../../work/work.js';

/** The part of a client's work that one application's shutdown waits for. */
export class ApplicationWork {
  readonly #abandoned = new WeakSet<Work>();

  /** @param includesClient whether the functions that providers have passed to the client count too */
  constructor(
    readonly register: StartedWork,
    private readonly includesClient: boolean,
  ) {}

  get labels(): readonly string[] {
    return [...new Set(this.#running().map(({ facts }) => facts.name))];
  }

  async track<Result>(name: string, result: Promise<Result>): Promise<Result> {
    const work = this.register.add({ kind: 'decorated', name, application: this });
    try {
      return await result;
    } finally {
      work.end();
    }
  }

  /** Forgets the work that runs now. */
  abandon(): void {
    for (const work of this.#running()) this.#abandoned.add(work);
  }

  /** Waits for the work that runs now, not for work added later. */
  async settled(): Promise<void> {
    await Promise.all(this.#running().map((work) => work.ended()));
  }

  #running(): readonly Work[] {
    return this.register.all.filter((work) => {
      const { facts } = work;
      if (this.#abandoned.has(work) || facts.kind === 'service') return false;
      return facts.kind === 'decorated' ? facts.application === this : facts.kind === 'campaign' || this.includesClient;
    });
  }
}
