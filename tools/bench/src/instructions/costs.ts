import { basename } from 'node:path';

/** Instructions or bytes, by the name of a function. */
export type Costs = Record<string, number>;

export function addCost(costs: Costs, name: string, amount: number): void {
  if (amount > 0) costs[name] = (costs[name] ?? 0) + amount;
}

export const totalOf = (costs: Costs): number => Object.values(costs).reduce((sum, amount) => sum + amount, 0);

/** Without the folder and line, so that a function has the same name in two builds. */
export const functionName = (name: string, file: string): string => `${name || '(anonymous)'} ${basename(file)}`;
