import { principalOf } from '@latchkey/node-service';
import { LatchkeyError, Rollout, type Latchkey } from '@latchkey/sdk';
import type { Cluster, Credential, Rights } from './cluster.js';
import { canonical, NAMESPACES, type Namespace, type Writes } from './settings.js';
import { check } from './violation.js';

export const ROLES = {
  operator: { read: NAMESPACES, write: NAMESPACES, reveal: NAMESPACES },
  developer: { read: NAMESPACES, write: NAMESPACES },
  platform: { read: ['base'], write: ['base'] },
  team: { read: ['payments'], write: ['payments'], reveal: ['payments'] },
  ci: { plan: NAMESPACES },
} as const satisfies Record<string, Rights>;
export type Role = keyof typeof ROLES;

const PAGE = { search: '', offset: 0, limit: 100 };
/** Every text in a setting begins with a number that no other has. */
const MARKERS = /#\d+#/g;

/** Knows where each marker was written, and so who may see it. */
export class Markers {
  private readonly places = new Map<string, Set<string>>();
  private count = 0;

  next(): string {
    return `#${(this.count += 1)}#`;
  }

  written(namespace: Namespace, writes: Writes): void {
    for (const setting of writes.values())
      for (const marker of canonical(setting?.value).match(MARKERS) ?? []) {
        const place = `${setting?.secret === true ? 'reveal' : 'read'} ${namespace}`;
        this.places.set(marker, new Set([...(this.places.get(marker) ?? []), place]));
      }
  }

  check(name: string, { read = [], plan = [], reveal = [] }: Rights, output: unknown): void {
    const held = [...[...read, ...plan].map((each) => `read ${each}`), ...reveal.map((each) => `reveal ${each}`)];
    const text = JSON.stringify(output, withoutHiddenFields) ?? '';
    for (const { 0: marker, index } of text.matchAll(MARKERS)) {
      const needs = [...(this.places.get(marker) ?? [])];
      const context = text.slice(Math.max(0, index - 200), index + 50);
      const isAllowed = needs.some((need) => held.includes(need));
      check(isAllowed, 'leak', `${name} sees ${marker} without "${needs.join('" or "')}" in …${context}…`);
    }
  }
}

function withoutHiddenFields(_name: string, value: unknown): unknown {
  if (value instanceof Error) return { ...Object(value), message: value.message, cause: value.cause };
  if (value instanceof Uint8Array) return new TextDecoder().decode(value);
  return value instanceof Rollout ? value.id : value;
}

/** A person or a pipeline with one role. Everything that it is told is searched for values that it may not read. */
export class Caller {
  readonly rights: Rights;

  constructor(
    readonly role: Role,
    readonly credential: Credential,
    readonly latchkey: Latchkey,
    private readonly markers: Markers,
  ) {
    this.rights = ROLES[role];
  }

  /** The result of a call, or its refusal. */
  async told<Result>(call: Promise<Result>): Promise<Result | LatchkeyError> {
    const output = await call.catch((error: unknown) =>
      error instanceof LatchkeyError ? error : Promise.reject(error),
    );
    this.markers.check(this.role, this.rights, output);
    return output;
  }

  /** Asks for everything that can hold a value, also for what the role does not allow. */
  async lookAround({ service }: Cluster, key: string): Promise<void> {
    const { latchkey } = this;
    const principal = principalOf(this.credential);
    const calls = NAMESPACES.map((name) => latchkey.config(name)).flatMap((config): Promise<unknown>[] => [
      config.status(),
      config.rollouts(),
      config.getRollout().then((rollout) => rollout && Promise.all([rollout.status(), rollout.changes()])),
      config.getAll('', { reveal: true }),
      config.history(key),
      config.diff({ fromRevision: 1 }),
    ]);
    calls.push(latchkey.rollouts(), latchkey.instances(), latchkey.layers(NAMESPACES).getAll());
    calls.push(service.browse.changes(PAGE, principal), service.browse.sessions(PAGE, principal));
    await Promise.all(calls.map((call) => this.told(call)));
  }
}
