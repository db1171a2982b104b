export { LeaseClient, MAX_GATHER_MS } from './lease-client.js';
export { Lessor } from './lessor.js';
export { answerQuestion } from './lessor-handler.js';
export { remainingMsOf } from './remaining-ms.js';
