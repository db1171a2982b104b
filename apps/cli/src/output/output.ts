import { printableJson, printableLines } from './printable.js';

/** Where a command writes, and how it says its exit code. */
export type Output = {
  /** To stdout, with a line end. Control characters are escaped on a terminal; a pipe gets the exact text. */
  readonly line: (text: string) => void;
  /** To stderr, with a line end and control characters escaped. */
  readonly note: (text: string) => void;
  readonly json: (value: unknown) => void;
  readonly bytes: (value: Uint8Array) => void;
  /** The code the process ends with, once everything open is closed. */
  readonly exitWith: (code: number) => void;
};

export const processOutput: Output = {
  line: (text) => void process.stdout.write(`${process.stdout.isTTY ? printableLines(text) : text}\n`),
  note: (text) => void process.stderr.write(`${printableLines(text)}\n`),
  json: (value) => void process.stdout.write(`${printableJson(value)}\n`),
  bytes: (value) => void process.stdout.write(value),
  exitWith: (code) => {
    process.exitCode = code;
  },
};
