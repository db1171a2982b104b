export type MetricSurface = Readonly<Record<string, { readonly type: string; readonly labels: readonly string[] }>>;

/** Reads the names, types and label names of Latchkey's own metrics from Prometheus text. */
export function readMetricSurface(text: string): MetricSurface {
  const metrics = [...text.matchAll(/^# TYPE (latchkey_\w+) (\w+)$/gm)].map(([, name = '', type = '']) => {
    const samples = text.match(new RegExp(`^${name}(_bucket)?\\{.*\\}`, 'gm')) ?? [];
    const labels = new Set(samples.join('').match(/\w+(?==")/g));
    return [name, { type, labels: [...labels].sort() }] as const;
  });
  return Object.fromEntries(metrics);
}

export function metricBreaks(released: MetricSurface, current: MetricSurface): string[] {
  return Object.entries(released).flatMap(([name, { type, labels }]) => {
    const metric = current[name];
    if (metric === undefined) return [`${name}: removed`];
    if (metric.type !== type) return [`${name}: type changed`];
    return labels.filter((label) => !metric.labels.includes(label)).map((label) => `${name} label ${label}: removed`);
  });
}
