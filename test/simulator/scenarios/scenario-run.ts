import type { ClientRequest, ErrorBody, ErrorCode, OperationName, ResultOf } from '@latchkey/contracts';
import type { ClientWorld } from '../clients/sdk-client.js';
import { textOf } from '../clients/text-bytes.js';
import type { Random } from '../world/random.js';
import type { World } from '../world/world.js';
import type { CommittedState } from './committed-state.js';
import type { Response, WireClient } from './wire-client.js';

/** A short sequence of requests that checks each response. */
export type Scenario = (run: ScenarioRun) => Promise<void>;

/** Successful responses by operation; `idempotencyKey` counts those of requests sent with a key. */
export type OperationCounts = Partial<Record<OperationName | 'idempotencyKey' | 'revocation', number>>;

export type ScenarioWorld = ClientWorld & { readonly state: CommittedState; readonly counts: OperationCounts };

/** A fault ended the scenario early. Not a failure. */
export class Interrupted extends Error {}

/** A response contradicts the committed state. */
export class WrongResult extends Error {}

type ResultFor<Request extends ClientRequest> = ResultOf<Request['op']>;

/** Any request may fail with these while there are faults. */
const TRANSIENT: readonly ErrorCode[] = ['UNAVAILABLE', 'OVERLOADED', 'OUTCOME_UNKNOWN'];

/** The context of one execution of a scenario: its connection, and methods to send requests and check responses. */
export class ScenarioRun {
  readonly world: World;
  readonly random: Random;
  readonly state: CommittedState;
  private readonly counts: OperationCounts;

  /** @param name unique in the simulation; for keys and values that only this run uses */
  constructor(
    context: ScenarioWorld,
    readonly wire: WireClient,
    readonly name: string,
  ) {
    this.world = context.world;
    this.random = context.random;
    this.state = context.state;
    this.counts = context.counts;
  }

  /** Sends a request that must succeed unless a fault interrupts it. */
  async call<Request extends ClientRequest>(request: Request): Promise<ResultFor<Request>> {
    return this.resultOf(request, await this.wire.send(request).response);
  }

  /** Like `call`, but returns null if the node refuses with `code`. */
  async attempt<Request extends ClientRequest>(request: Request, code: ErrorCode): Promise<ResultFor<Request> | null> {
    const response = await this.wire.send(request).response;
    return isRefusal(response, code) ? null : this.resultOf(request, response);
  }

  /**
   * Sends the request to several nodes, at once or in turn, under one key. Returns the results that arrived: at least
   * one.
   */
  async repeat<Request extends ClientRequest>(request: Request, key: string): Promise<ResultFor<Request>[]> {
    const send = (): Promise<Response> => this.wire.sendWithKey(request, key);
    const responses = [...(await Promise.all([send(), send()])), await send()];
    const results = responses
      .filter((response) => !('error' in response && this.isJustified(request, response.error)))
      .map((response) => this.resultOf(request, response));
    if (results.length === 0) throw new Interrupted();
    this.counts.idempotencyKey = (this.counts.idempotencyKey ?? 0) + results.length;
    return results;
  }

  /** @throws Interrupted for an error that faults explain, WrongResult for any other */
  resultOf<Request extends ClientRequest>(request: Request, response: Response): ResultFor<Request> {
    const op: OperationName = request.op;
    if ('error' in response) {
      if (this.isJustified(request, response.error)) throw new Interrupted();
      throw new WrongResult(`${op} failed with ${response.error.code}: ${response.error.message}`);
    }
    this.count(op);
    return response.result;
  }

  /** A lease that is not renewed: it cleans up after an interrupted scenario. */
  async lease(): Promise<string> {
    return (await this.call({ op: 'leaseGrant', ttlMs: this.world.plan.leaseTtlMs })).id;
  }

  count(checked: keyof OperationCounts): void {
    this.counts[checked] = (this.counts[checked] ?? 0) + 1;
  }

  check(condition: boolean, otherwise: string): void {
    if (!condition) throw new WrongResult(otherwise);
  }

  checkEqual(what: string, actual: unknown, expected: unknown): void {
    const [got, wanted] = [canonical(actual), canonical(expected)];
    this.check(got === wanted, `${what}: got ${got}, expected ${wanted}`);
  }

  private isJustified(request: ClientRequest, { code }: ErrorBody): boolean {
    if (code !== 'LEASE_NOT_FOUND') return TRANSIENT.includes(code);
    const lease = 'lease' in request ? request.lease : 'id' in request ? request.id : undefined;
    // A repeated grant names no lease, and may find that the one it created has expired.
    return lease === undefined ? request.op === 'leaseGrant' : !this.state.leases.has(String(lease));
  }
}

export function isRefusal(response: Response, code: ErrorCode): boolean {
  return 'error' in response && response.error.code === code;
}

/** Text that is equal for equal data, whatever the order of fields or the class of a byte array. */
export function canonical(value: unknown): string {
  if (value instanceof Uint8Array) return `<${textOf(value)}>`;
  if (Array.isArray(value)) return `[${value.map(canonical).join(', ')}]`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  const fields = Object.entries(value).map(([name, field]) => `${name}: ${canonical(field)}`);
  return `{${fields.sort().join(', ')}}`;
}
