import { SEE_ENDPOINTS } from '@latchkey/text';
import { InvalidArgumentError, type LatchkeyError } from '../errors/latchkey-error.js';
import type { Timer } from '../ports/clock.js';
import { setPatientTimer } from '../waiting/patient-timer.js';
import { NodeConnection, type NodeConnectionParts } from './node-connection.js';

/** How long the first writes wait for a silent endpoint, on top of the time that the client's own connection took. */
export const SURVEY_PATIENCE_MS = 200;
/** The pause between surveys while the endpoints lead to different clusters. */
export const SURVEY_INTERVAL_MS = 5_000;

export type SurveyListener = {
  /** Keeps the client's writes back until the returned function is called. */
  readonly holdWrites: () => () => void;
  /** Called when the survey's `conflict` has changed. */
  readonly changed: () => void;
};

type SurveyParts = Pick<NodeConnectionParts, 'connector' | 'clock'> &
  SurveyListener & { readonly endpoints: readonly string[] };

/**
 * Asks every endpoint which cluster it serves, when the client first learns its own. Each client starts at a random
 * endpoint, so with those of two clusters, two replicas would hold one lock.
 */
export class EndpointSurvey {
  /** Resolves when the endpoints have responded, or the silent ones are no longer awaited. */
  awaited: Promise<void> = Promise.resolve();
  /** Set while the endpoints lead to different clusters. */
  conflict: LatchkeyError | null = null;
  readonly #probes = new Set<NodeConnection>();
  #timer: Timer | null = null;
  #stopWaiting = (): void => undefined;
  #hasStarted = false;

  constructor(private readonly parts: SurveyParts) {}

  /** Call with each announcement on the client's own connection. */
  heard({ endpoint, historyId, connectMs }: NodeConnection): void {
    if (this.#hasStarted || historyId === null) return;
    this.#hasStarted = true;
    const resumeWrites = this.parts.holdWrites();
    this.awaited = new Promise((resolve) => {
      this.#stopWaiting = () => {
        resumeWrites();
        resolve();
      };
    });
    this.#timer = setPatientTimer(this.parts.clock, SURVEY_PATIENCE_MS + connectMs, this.#stopWaiting);
    this.#survey(new Map([[endpoint, historyId]]));
  }

  stop(): void {
    this.#hasStarted = true;
    this.#timer?.cancel();
    for (const probe of this.#probes) probe.close();
    this.#probes.clear();
    this.#stopWaiting();
  }

  /** @param histories by endpoint, those that are known already */
  #survey(histories: Map<string, string>): void {
    const { endpoints, connector, clock } = this.parts;
    for (const endpoint of new Set(endpoints.filter((each) => !histories.has(each)))) {
      const ended = (): void => {
        probe.close();
        this.#probes.delete(probe);
        this.#judge(histories);
      };
      const probe: NodeConnection = new NodeConnection(
        { endpoint, connector, clock },
        {
          opened: () => undefined,
          // A node that has just started announces its history later.
          announced: ([, , historyId]) => {
            if (historyId === undefined) return;
            histories.set(endpoint, historyId);
            ended();
          },
          responses: () => undefined,
          watch: () => undefined,
          closed: ended,
        },
      );
      this.#probes.add(probe);
    }
    if (this.#probes.size === 0) this.#judge(histories);
    for (const probe of this.#probes) probe.start();
  }

  #judge(histories: ReadonlyMap<string, string>): void {
    if (new Set(histories.values()).size > 1) {
      this.conflict = differentClusters(histories);
      this.stop();
      this.#timer = this.parts.clock.setTimer(SURVEY_INTERVAL_MS, () => this.#survey(new Map()));
      this.parts.changed();
    } else if (this.#probes.size === 0) {
      this.stop();
      if (this.conflict === null) return;
      this.conflict = null;
      this.parts.changed();
    }
  }
}

/** @param histories the history id of each endpoint */
export function differentClusters(histories: ReadonlyMap<string, string>): InvalidArgumentError {
  const list = Array.from(histories, ([endpoint, historyId]) => `${endpoint} has the history ${historyId}`).join(', ');
  return new InvalidArgumentError(
    `the endpoints belong to different clusters, whose locks do not exclude each other: ${SEE_ENDPOINTS}. List the nodes of one cluster only`,
    { details: { field: 'endpoints', endpoints: list } },
  );
}
