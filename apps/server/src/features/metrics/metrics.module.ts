import { Module } from '@nestjs/common';
import { ClusterNode, NodeEvents, NodeStatus, Waiters, WatchHub } from '@latchkey/node-service';
import { ClientGateway } from '../../transport/sdk-wire/client.gateway.js';
import { GatewayModule } from '../../transport/sdk-wire/gateway.module.js';
import { ConnectionGateway } from '../../transport/socket-io/connection.gateway.js';
import { SocketApiModule } from '../../transport/socket-io/socket-api.module.js';
import { countEvents } from './event-metrics.js';
import { JobMetrics } from '../../job-metrics/job-metrics.js';
import { Metrics } from './metrics.js';

@Module({
  imports: [GatewayModule, SocketApiModule],
  providers: [
    JobMetrics,
    {
      provide: Metrics,
      inject: [ClusterNode, NodeEvents, NodeStatus, WatchHub, Waiters, ClientGateway, ConnectionGateway],
      useFactory: (
        ...[node, events, status, hub, waiters, gateway, socketApi]: [
          ClusterNode,
          NodeEvents,
          NodeStatus,
          WatchHub,
          Waiters,
          ClientGateway,
          ConnectionGateway,
        ]
      ): Metrics =>
        new Metrics(countEvents(events, node.state), () => {
          // The next scrape shows the result.
          node.writeTest.request({ isRoutine: true });
          const { reader } = node.state;
          const { connectedPeers, checkpointLagBytes = 0 } = node.replica.status();
          return {
            ...status.status(),
            isReady: node.isReady,
            checkpointLagBytes,
            compactRevision: reader.compactRevision,
            historyMemoryBytes: reader.hotHistoryBytes,
            connectedPeers: connectedPeers.length,
            leases: reader.leaseCount,
            watches: hub.size,
            lockWaiters: waiters.size,
            clientConnections: gateway.connectionCount + socketApi.connectionCount,
            clientUnsentBytes: gateway.unsentBytes + socketApi.unsentBytes,
            verifiedPages: node.scrubber?.verifiedPages ?? 0,
            verifiedPasses: node.scrubber?.verifiedPasses ?? 0,
            damagedPasses: node.scrubber?.damagedPasses ?? 0,
          };
        }),
    },
  ],
  exports: [Metrics, JobMetrics],
})
export class MetricsModule {}
