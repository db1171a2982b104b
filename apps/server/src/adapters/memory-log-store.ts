// The build rewrites aliases only in static imports, so each package that is loaded on demand gets a file like this
// one.
export { MemoryCheckpointStore, MemoryDisk, MemoryIdentityStore, MemoryLogStore } from '@latchkey/storage-memory';
