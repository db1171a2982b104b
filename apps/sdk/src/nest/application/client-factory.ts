import { Inject, Injectable } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import type { ConnectOptions } from '../../connect-options.js';
import { Latchkey } from '../../latchkey.js';
import { logConnection } from '../logging.js';
import { connectOptionsOf, DECLARED_OPTIONS, LATCHKEY_OPTIONS, type LatchkeyModuleOptions } from '../module-options.js';
import { TIMED_OUT, withTimeout } from '../../waiting/races.js';
import { checkSecondRoot } from './second-root.js';
import { connectAtStart } from './waiting-start.js';

const OVERRIDE_TIMEOUT_MS = 30_000;

/** The token of `LatchkeyTestingModule`'s `StartBackend`. */
export const TEST_BACKEND: unique symbol = Symbol('LatchkeyTestingModule');
export type Backend = { readonly connectOptions: ConnectOptions; close(): Promise<void> };
export type StartBackend = () => Promise<Backend>;

/** The factories of the applications that have not been closed, oldest first. */
const factories = new Set<WeakRef<ClientFactory>>();

/** Decides where an application connects. It needs no options itself, so it exists before `ConfigModule` has loaded. */
@Injectable()
export class ClientFactory {
  private readonly reference = new WeakRef(this);
  private onConnect: (options: LatchkeyModuleOptions) => void = () => undefined;
  private readonly whenConnecting = new Promise<LatchkeyModuleOptions>((resolve) => (this.onConnect = resolve));
  private onDeclared: (options: LatchkeyModuleOptions) => void = () => undefined;
  private readonly whenDeclared = new Promise<LatchkeyModuleOptions>((resolve) => (this.onDeclared = resolve));
  private backend: Promise<Backend> | undefined;
  private client: Promise<Latchkey> | null = null;
  /** Set once the application has bootstrapped. */
  hasStarted = false;
  /** False if any `forRoot` says so, which lets a script wrap the application's module. */
  runsJobs = true;

  constructor(@Inject(DiscoveryService) readonly discovery: DiscoveryService) {
    for (const reference of factories) if (reference.deref() === undefined) factories.delete(reference);
    factories.add(this.reference);
  }

  /** The factory of the application that has this provider. For anything but a provider, that of the newest application. */
  static of(provider: unknown): ClientFactory | undefined {
    const open = openFactories();
    if (!('metatype' in Object(provider))) return open.at(-1);
    return open.find(({ discovery }) => discovery.getProviders().some((each) => each === provider));
  }

  /** The provider of `token` in the application that provides `instance`. */
  static providerBeside(instance: object, token: unknown): unknown {
    return openFactories()
      .map(({ discovery }) => discovery.getProviders())
      .findLast((providers) => providers.some((each) => each.instance === instance))
      ?.find((each) => each.token === token)?.instance;
  }

  get isOpen(): boolean {
    return factories.has(this.reference);
  }

  get hasTestBackend(): boolean {
    return this.findBackend() !== undefined;
  }

  /** Called once for each `forRoot`. */
  declare(options: LatchkeyModuleOptions): Promise<void> {
    return this.closeIfStartFails(async () => {
      this.onDeclared(options);
      connectOptionsOf(options);
      if (options.runJobs === false) this.runsJobs = false;
      if (!this.hasTestBackend && this.makesClient()) await checkSecondRoot(await this.whenConnecting, options);
    });
  }

  /** Where a test has redirected the application, with `LatchkeyTestingModule` or by overriding `LATCHKEY_OPTIONS`. */
  async redirection(): Promise<ConnectOptions | null> {
    const start = this.findBackend();
    if (start !== undefined) return (await (this.backend ??= start())).connectOptions;
    const providers = this.discovery.getProviders().filter(({ token }) => token === LATCHKEY_OPTIONS);
    if (providers.every(({ metatype }) => metatype && DECLARED_OPTIONS.has(metatype))) return null;
    const options = await withTimeout(this.whenDeclared, OVERRIDE_TIMEOUT_MS);
    if (options === TIMED_OUT)
      throw new Error('the override of LATCHKEY_OPTIONS must not depend on settings that latchkeyConfigLoader loads');
    return connectOptionsOf(options);
  }

  connect(options: LatchkeyModuleOptions): Promise<Latchkey> {
    const own = connectOptionsOf(options);
    this.onConnect(options);
    const where = this.hasTestBackend ? this.redirection() : Promise.resolve(null);
    this.client = where.then((redirected) => connectAtStart({ ...identityOf(own), ...(redirected ?? own) }));
    return this.client.then(logConnection);
  }

  /**
   * Runs a step of the start, and closes the client if it fails. Nest runs no shutdown hooks after a failed start, and
   * an open client keeps the process alive.
   */
  async closeIfStartFails<Result>(step: () => Promise<Result>): Promise<Result> {
    try {
      return await step();
    } catch (error) {
      // The application outlives a lazily loaded module that fails. Closing later lets this error reach Nest before any that closing causes.
      if (!this.hasStarted) setImmediate(() => void this.close());
      throw error;
    }
  }

  private async close(): Promise<void> {
    factories.delete(this.reference);
    // If it failed to open, Nest has already reported that.
    await (await this.client?.catch(() => undefined))?.close();
    await this.clientClosed();
  }

  async clientClosed(): Promise<void> {
    factories.delete(this.reference);
    await (await this.backend?.catch(() => undefined))?.close();
  }

  /** Whether this factory provides the client. A test may have replaced it. */
  private makesClient(): boolean {
    return this.discovery
      .getProviders()
      .some(({ token, inject }) => token === Latchkey && inject?.includes(ClientFactory));
  }

  /** Looks up the test backend. It is not an optional injection, because `useMocker` would fill that with a mock. */
  private findBackend(): StartBackend | undefined {
    return this.discovery.getProviders().findLast(({ token }) => token === TEST_BACKEND)?.instance;
  }
}

const openFactories = (): ClientFactory[] => [...factories].flatMap((reference) => reference.deref() ?? []);

/** A test backend replaces where the application connects, but not what it calls itself. */
const identityOf = ({ clientName, labels }: ConnectOptions): Pick<ConnectOptions, 'clientName' | 'labels'> =>
  clientName === undefined ? { labels } : { clientName, labels };
