const tests = ['test/e2e/live/freshness.test.ts'];

/** Mistakes by which a `live` value claims to be fresher than it is. */
export const FRESHNESS_MUTANTS = [
  {
    id: 'freshness-pause-unnoticed',
    breaks: 'a value shows 0 at the first read after a short freeze',
    file: 'apps/sdk/src/watch/cluster-contact.ts',
    find: 'nowMs - this.#ranAtMs >= PAUSE_MS',
    replace: 'false',
    tests: ['test/e2e/live/freshness.test.ts', '--testNamePattern=staleMs covers'],
    undoes: { release: '0.8.0', fix: 'gave an old value with a `staleMs` near 0' },
  },
  {
    id: 'freshness-suspend-uncounted',
    breaks: 'a suspend does not age a value',
    file: 'apps/sdk/src/watch/cluster-contact.ts',
    find: 'monotonicMs + this.#suspendedMs',
    replace: 'monotonicMs',
    tests: ['test/e2e/live/freshness.test.ts', '--testNamePattern=staleMs covers'],
    undoes: { release: '0.8.0', fix: 'gave an old value with a `staleMs` near 0' },
  },
  {
    id: 'freshness-from-response',
    breaks: 'a delayed response counts as a new proof',
    file: 'apps/sdk/src/watch/cluster-contact.ts',
    find: 'reading.then(() => askedAtMs)',
    replace: 'reading.then(() => this.nowMs())',
    tests: ['test/e2e/live/freshness.test.ts', '--testNamePattern=waited in a buffer'],
    undoes: { release: '0.8.0', fix: 'gave an old value with a `staleMs` near 0' },
  },
  {
    id: 'freshness-never-expires',
    breaks: 'a value behind a stuck hook shows 0 for ever',
    file: 'apps/sdk/src/config/live/freshness.ts',
    find: 'this.#holdsFor(PROOF_LASTS_MS)',
    replace: 'this.#holdsFor(Infinity)',
    tests,
  },
  {
    id: 'freshness-ignores-backlog',
    breaks: 'an object with unapplied changes shares the confirmation',
    file: 'apps/sdk/src/config/live/freshness.ts',
    find: ' && this.parts.isAtRest()',
    replace: '',
    tests,
  },
  {
    id: 'freshness-ignores-deletion',
    breaks: 'a deleted setting counts as confirmed',
    file: 'apps/sdk/src/config/live/live-source.ts',
    find: 'state.keyCount === writes.length',
    replace: 'true',
    tests,
  },
  {
    id: 'freshness-outlasts-its-state',
    breaks: 'a key that is gone already shows as confirmed',
    file: 'apps/sdk/src/config/live/freshness.ts',
    find: 'this.#met?.isMetBy(this.state) === true',
    replace: 'this.#met !== null',
    tests,
  },
];
