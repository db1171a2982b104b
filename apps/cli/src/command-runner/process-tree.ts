import { hasVariable, listProcesses, type ProcessEntry } from './process-table.js';

/**
 * Tracks a command and every process that it starts. Node cannot become a subreaper, so an orphan is recognised by an earlier
 * scan, by its process group or session, or by a marker variable that it inherited.
 */
export class ProcessTree {
  /** Start times by pid. */
  #known = new Map<number, number>();
  /** The command's pid, until no process, group or session has that id and the system may reuse it. */
  #root: number | null;

  constructor(
    root: number,
    private readonly marker: string,
  ) {
    this.#root = root;
  }

  /** Returns the members that are alive. */
  scan(): readonly ProcessEntry[] {
    const members = this.#scanOnce();
    // A listing is not atomic: the last member may have forked and exited during it.
    return members.length > 0 ? members : this.#scanOnce();
  }

  #scanOnce(): readonly ProcessEntry[] {
    const all = listProcesses();
    const self = all.find(({ pid }) => pid === process.pid);
    const candidates = all.filter((entry) => entry !== self && entry.startTime >= (self?.startTime ?? 0));
    const members = new Set(
      candidates.filter(
        (entry) =>
          this.#hasRootId(entry) ||
          this.#known.get(entry.pid) === entry.startTime ||
          isOrphanOfOurJob(entry, all) ||
          hasVariable(entry.pid, this.marker),
      ),
    );
    // Iterating a Set also visits what is added meanwhile.
    for (const member of members) {
      for (const entry of candidates) if (entry.parent === member.pid) members.add(entry);
    }
    if (members.size > 0 && !candidates.some((entry) => this.#hasRootId(entry))) this.#root = null;
    this.#known = new Map([...members].map(({ pid, startTime }) => [pid, startTime]));
    return [...members];
  }

  #hasRootId({ pid, group, session }: ProcessEntry): boolean {
    return this.#root !== null && [pid, group, session].includes(this.#root);
  }
}

/** The other commands of a shell pipeline share our process group too, but they still have their parent. */
function isOrphanOfOurJob(entry: ProcessEntry, all: readonly ProcessEntry[]): boolean {
  if (entry.group !== process.pid || entry.parent === process.ppid || entry.parent === process.pid) return false;
  return entry.parent === 1 || all.find(({ pid }) => pid === entry.parent)?.session !== entry.session;
}
