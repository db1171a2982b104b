// In the package, this file alone imports the host's @nestjs/common instead of the bundled one (tools/bundle-server.mjs).
import { ConfigurableModuleBuilder, Global, Logger, Module } from '@nestjs/common';
import type { LogDetails, PartLogger } from '@latchkey/node-service';
import { LatchkeyNode, type LatchkeyServerOptions } from './latchkey-node.js';

const { ConfigurableModuleClass, MODULE_OPTIONS_TOKEN } = new ConfigurableModuleBuilder<LatchkeyServerOptions>()
  .setClassMethodName('forRoot')
  .build();

/**
 * Runs a cluster node inside a Nest application, from its creation until `app.close()`, and provides it as `LatchkeyNode`.
 *
 * @example
 * LatchkeyServerModule.forRoot({ storage: 'embedded', dataDir: './data', clientPort: 7301 })
 */
@Global()
@Module({
  providers: [
    {
      provide: LatchkeyNode,
      inject: [MODULE_OPTIONS_TOKEN],
      // Not in a lifecycle hook: other providers may connect to the node while they are created.
      useFactory: (options: LatchkeyServerOptions) => LatchkeyNode.start(options, { part: hostLogger }),
    },
  ],
  exports: [LatchkeyNode],
})
export class LatchkeyServerModule extends ConfigurableModuleClass {}

function hostLogger(part: string): PartLogger {
  const logger = new Logger(`Latchkey:${part}`);
  const at =
    (level: 'log' | 'warn' | 'error' | 'debug') =>
    (message: string, details?: LogDetails): void =>
      logger[level](details === undefined ? message : `${message} ${JSON.stringify(details, withErrors)}`);
  // Nest prints every level by default, and traces would flood the host's log.
  return {
    info: at('log'),
    warn: at('warn'),
    error: at('error'),
    fatal: at('error'),
    debug: at('debug'),
    trace: () => undefined,
  };
}

function withErrors(_name: string, value: unknown): unknown {
  return value instanceof Error || typeof value === 'bigint' ? String(value) : value;
}
