import type { Format } from 'ajv';
import { fullFormats } from 'ajv-formats/dist/formats.js';

const unsigned = (bits: number): Format => ({
  type: 'number',
  validate: (value: number) => Number.isInteger(value) && value >= 0 && value < 2 ** bits,
});

/** The formats that are checked. Some take more than linear time, so they must run under a time limit. */
export const FORMATS: Readonly<Record<string, Format>> = {
  ...fullFormats,
  // Ajv's own refuses private addresses and `localhost`, which settings often hold.
  url: (text: string) => URL.canParse(text) && new URL(text).host !== '',
  ...Object.fromEntries([8, 16, 32, 64].map((bits) => [`uint${bits}`, unsigned(bits)])),
  uint: unsigned(64),
};
