import { parentPort } from 'node:worker_threads';
import type { Item } from './messages.js';
import { createSummarizer } from './summarizer.js';

const summarize = createSummarizer();
parentPort?.on(
  'message',
  (items: readonly Item[]) => void summarize(items).then((summaries) => parentPort?.postMessage(summaries)),
);
