import { isUnhealthy } from '../../config/live/hooks.js';
import type { LiveOptions } from '../../config/live/live-options.js';

type Method = (value?: object) => unknown;
type OwnHooks = Pick<LiveOptions<object>, 'apply' | 'health' | 'report'>;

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

  constructor(
    private readonly own: OwnHooks,
    private readonly host: { readonly areProvidersUp: boolean },
  ) {}

  /** To pass to `live` in place of the original ones. */
  get options(): OwnHooks {
    const apply = (value: object): Promise<void> => this.#apply(value);
    return this.own.report === false ? { apply } : { apply, health: () => this.#health() };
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
    await this.own.apply?.(value);
    this.#latest = value;
    if (this.#starting === null) return;
    await this.#starting;
    await this.#callMethods(value);
  }

  async #callMethods(value: object | undefined): Promise<void> {
    for (const method of this.#methods.ApplyConfig) if (this.host.areProvidersUp) await method(value);
  }

  async #health(): Promise<boolean> {
    const { ApplyConfig, ConfigHealth } = this.#methods;
    // A replica whose methods do not run must not vouch for a candidate. One that shuts down is replaced when its client closes.
    if (ApplyConfig.length + ConfigHealth.length > 0)
      await (this.host.areProvidersUp ? this.#started : new Promise<never>(() => undefined));
    for (const ask of [this.own.health, ...ConfigHealth]) if (isUnhealthy(await ask?.())) return false;
    return true;
  }
}
