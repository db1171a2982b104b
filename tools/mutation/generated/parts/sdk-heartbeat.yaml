sources:
  - apps/sdk/src/node/heartbeat.worker.ts
tests:
  - apps/sdk/src/node/heartbeat-worker
accepted:
  apps/sdk/src/node/heartbeat.worker.ts:
    - equivalent: Only narrows the type. A worker has a port, and the renewer reports only the leases that it keeps.
      mutants:
        - parentPort?.postMessage → parentPort.postMessage
        - cell !== undefined → true
        - parentPort?.postMessage → parentPort.postMessage (2)
        - parentPort?.postMessage → parentPort.postMessage (3)
        - parentPort?.on → parentPort.on
    - equivalent: Only narrows the type. The message names no client, so it ends at the next check.
      mutants:
        - message.type === 'addresses' → false
