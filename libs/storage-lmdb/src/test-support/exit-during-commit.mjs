// Commits argv[3] rows to the file argv[2], and exits with 3 in the middle of committing as many again.
import { registerTypeScript } from '../../../../tools/typescript-hooks.mjs';

registerTypeScript();
const { RecordFile } = await import('../file/record-file.ts');
const { record } = await import('../file/records.ts');

const file = new RecordFile(process.argv[2]);
const rows = (prefix) => [
  Array.from({ length: Number(process.argv[3]) }, (_, at) => record(Buffer.from(prefix + at), Buffer.of(1))),
];
await file.claim();

let startedAtMs = 0;
process.once('worker', () => (startedAtMs = performance.now()));
await file.commitPages(rows('ra'));
const commitMs = performance.now() - startedAtMs;

process.once('worker', () => setTimeout(() => process.exit(3), commitMs * 0.6));
await file.commitPages(rows('rb'));
