import type { OnApplicationShutdown } from '@nestjs/common';
import type { Loggers } from '@latchkey/node-service';
import type { RunningNode } from '../application/node-process.js';
import type { MemberOptions } from './member-options.js';

export type LatchkeyServerOptions = MemberOptions & {
  readonly clientHost?: string | undefined;
  /** 0 picks a free port; see `LatchkeyNode.url`. */
  readonly clientPort?: number | undefined;
  /** Called once the node has stopped by itself, because it failed or was removed from the cluster. The application keeps running. */
  readonly onFailure?: ((error: Error) => void) | undefined;
};

/**
 * The node that `LatchkeyServerModule` runs. It is a Nest application of its own, on its own ports, so that it shares no guard,
 * filter, pipe or route with its host.
 */
export class LatchkeyNode implements OnApplicationShutdown {
  /** The endpoint for clients. */
  readonly url: string;

  private constructor(private readonly running: RunningNode) {
    this.url = running.url;
  }

  /** Resolves when the node listens, without waiting for a leader: the other members may start later. @internal */
  static async start({ onFailure, ...options }: LatchkeyServerOptions, loggers: Loggers): Promise<LatchkeyNode> {
    // Loaded here, after the host's Nest has installed reflect-metadata.
    const { settingsOfOptions } = await import('./settings-of-options.js');
    const { startNode } = await import('../application/node-process.js');
    const logger = loggers.part('node');
    let hasFailed = false;
    const fail = async (error: unknown): Promise<void> => {
      if (hasFailed) return;
      hasFailed = true;
      logger.error('the embedded node is stopping', { error });
      try {
        await (await starting).stop();
      } catch (stopError) {
        logger.warn('the embedded node did not stop cleanly', { error: stopError });
      }
      onFailure?.(error instanceof Error ? error : new Error(String(error)));
    };
    const starting = startNode(settingsOfOptions(options), loggers, {
      onFailed: (error) => void fail(error),
      onRemoved: () => void fail(new Error('this node was removed from the cluster')),
    });
    const node = new LatchkeyNode(await starting);
    logger.info('started', { url: node.url });
    return node;
  }

  /** True while the node knows a leader and has caught up, as `/readyz` reports. */
  get isReady(): boolean {
    return this.running.clusterNode.isReady;
  }

  /** Transfers leadership, then closes the ports and the store. */
  onApplicationShutdown(): Promise<void> {
    return this.running.stop();
  }
}
