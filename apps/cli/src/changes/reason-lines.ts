import type { ReaderStatus } from '@latchkey/sdk';
import { instanceText } from '@latchkey/text';
import { printable } from '../output/printable.js';
import { firstOf } from './rollout-text.js';

/** Why instances rejected settings, one line for each reason. A table would cut them, and a fleet mostly gives one reason. */
export function reasonLines(readers: readonly ReaderStatus[]): readonly string[] {
  const names = new Map<string, Set<string>>();
  for (const { reason, ...reader } of readers)
    if (reason !== null) names.set(reason, (names.get(reason) ?? new Set<string>()).add(instanceText(reader)));
  return Array.from(names, ([reason, who]) => printable(`rejected by ${firstOf([...who])}: ${reason}`));
}
