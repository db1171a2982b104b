import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { RecordedCall } from './http-call.js';

export const fixturePath = (name: string): string => fileURLToPath(new URL(`fixtures/0.1.0/${name}`, import.meta.url));
export const fixtureText = (name: string): string => readFileSync(fixturePath(name), 'utf8');
export const fixtureJson = <Content>(name: string): Content => JSON.parse(fixtureText(name)) as Content;

/** What the released cluster said about the data in its dumps and its backup. */
export const EXPECTED = fixtureJson<{ revision: number; stateHash: string; calls: RecordedCall[] }>('expected.json');
