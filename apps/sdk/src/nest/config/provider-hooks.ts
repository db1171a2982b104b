import { appliedBy, healthOf, refuseGeneratorFunction } from '../../config/live/hook-results.js';
import { DEFAULT_HOOK_TIMEOUT_MS } from '../../config/live/hooks.js';
import type { LiveOptions } from '../../config/live/live-options.js';

type Method = (value?: object) => unknown;
type OwnHooks = Pick<LiveOptions<object>, 'apply' | 'health' | 'hookTimeoutMs' | 'report'>;

/** The tokens of the settings for which some class declares a hook. Known before any provider is built. */
export const HOOKED_TOKENS: Set<unknown> = new Set();

/**
 * The hooks of one object of `forFeature`: those of its options, then the decorated methods. The object is loaded before the providers
 * are built, so the methods join when the application has started, and leave when its providers are destroyed.
 */
export class ProviderHooks {
  readonly #methods = { ApplyConfig: [] as Method[], ConfigHealth: [] as Method[] };
  #latest: object | undefined;
  #starting: Promise<void> | null = null;
  #markStarted: () => void = () => undefined;
  readonly #started = new Promise<void>((resolve) => (this.#markStarted = resolve));

  /** @param awaitsMethods some may be added before the start */
  constructor(
    private readonly own: OwnHooks,
    private readonly host: { readonly areProvidersUp: boolean },
    private readonly awaitsMethods: boolean,
  ) {}

  get hasMethods(): boolean {
    return Object.values(this.#methods).flat().length > 0;
  }

  /** The hooks to pass to `live` in place of the original ones. */
  get options(): OwnHooks {
    const apply = (value: object): Promise<void> => this.#apply(value);
    // `live` refuses a result of another type, and names the type.
    const health = (): Promise<boolean> => this.#health() as Promise<boolean>;
    return this.own.report === false ? { apply } : { apply, health };
  }

  /** @throws Error if the method would never be called */
  add(decorator: 'ApplyConfig' | 'ConfigHealth', label: string, method: Method): void {
    if (decorator === 'ConfigHealth' && this.own.report === false)
      throw new Error(`@ConfigHealth on ${label} would never run: its settings have "report: false"`);
    this.#methods[decorator].push(method);
  }

  /** Gives the methods the present value. */
  async start(): Promise<void> {
    await (this.#starting = this.#callMethods(this.#latest));
    this.#markStarted();
  }

  async #apply(value: object): Promise<void> {
    refuseGeneratorFunction(this.own.apply);
    await appliedBy(this.own.apply?.(value), this.#limitMs);
    this.#latest = value;
    if (this.#starting === null) return;
    await this.#starting;
    await this.#callMethods(value);
  }

  async #callMethods(value: object | undefined): Promise<void> {
    for (const method of this.#methods.ApplyConfig)
      if (this.host.areProvidersUp) await appliedBy(method(value), this.#limitMs);
  }

  /** Gives the result of the first hook that is not healthy, which `live` then describes. */
  async #health(): Promise<unknown> {
    // A canary must not vouch for a candidate that its methods have not been given.
    if (this.awaitsMethods) await this.#started;
    for (const ask of [this.own.health, ...this.#methods.ConfigHealth]) {
      const result = await healthOf(this.host.areProvidersUp ? ask?.() : undefined, this.#limitMs);
      if (result !== true) return result;
    }
    return true;
  }

  get #limitMs(): number {
    return this.own.hookTimeoutMs ?? DEFAULT_HOOK_TIMEOUT_MS;
  }
}
