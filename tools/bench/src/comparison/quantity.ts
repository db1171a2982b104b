/** What can be measured, and how it is printed. */
export const QUANTITIES = {
  perSecond: { label: 'per second', unit: '/s', digits: 0 },
  p50Ms: { label: 'p50', unit: 'ms', digits: 2 },
  p99Ms: { label: 'p99', unit: 'ms', digits: 2 },
  serverCpuMicros: { label: 'CPU of all servers per operation', unit: 'µs', digits: 0 },
  clientCpuMicros: { label: 'CPU of the client per operation', unit: 'µs', digits: 0 },
  oldestPercent: { label: 'went to the oldest waiter', unit: '%', digits: 1 },
  longestWaitMs: { label: 'longest wait', unit: 'ms', digits: 0 },
  deliveredPercent: { label: 'changes delivered', unit: '%', digits: 1 },
  lastReplicaMs: { label: 'until the last replica has the value', unit: 'ms', digits: 0 },
  changeCpuMs: { label: 'CPU of all servers for a change', unit: 'ms', digits: 0 },
  gapMs: { label: 'longest gap without a write', unit: 'ms', digits: 0 },
  failedWrites: { label: 'writes that failed, per round', unit: '', digits: 1 },
  restartMs: { label: 'until the first read', unit: 'ms', digits: 0 },
  memoryMiB: { label: 'memory of all servers', unit: 'MiB', digits: 0 },
  peakRssMiB: { label: 'peak RSS, all processes added up', unit: 'MiB', digits: 0 },
  cpuPercent: { label: 'CPU of all servers, of one core', unit: '%', digits: 1 },
  lostSessions: { label: 'lost', unit: '', digits: 0 },
} as const satisfies Record<string, QuantityShape>;

type QuantityShape = {
  readonly label: string;
  readonly unit: string;
  readonly digits: number;
};

export type Quantity = keyof typeof QUANTITIES;

/** One measured value. The same workload and quantity come once per round. */
export type Sample = { readonly workload: string; readonly quantity: Quantity; readonly value: number };

export function samplesOf(workload: string, values: Partial<Record<Quantity, number>>): readonly Sample[] {
  // Object.entries widens the keys to string.
  return Object.entries(values).map(([quantity, value]) => ({ workload, quantity: quantity as Quantity, value }));
}

const groupedFormats = new Map<number, Intl.NumberFormat>();

/** With thousands grouped, and without a unit. */
export function formatValue(quantity: Quantity, value: number): string {
  const { digits } = QUANTITIES[quantity];
  const format =
    groupedFormats.get(digits) ??
    new Intl.NumberFormat('en-US', { minimumFractionDigits: digits, maximumFractionDigits: digits });
  groupedFormats.set(digits, format);
  return format.format(value);
}
