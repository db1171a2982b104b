import type { ActivitySample } from '@latchkey/contracts';
import { useComputedColorScheme } from '@mantine/core';
import { useElementSize } from '@mantine/hooks';
import { useEffect, useRef, useState, type ReactNode } from 'react';
import UPlot from 'uplot';
import { formatMeasure, formatTime } from '../format.js';
import { windowed } from './windowed.js';

const HEIGHT_PIXELS = 200;
const MIN_SPAN_MS = 30_000;
const MINUTE_MS = 60_000;
/** uPlot's own steps jump from one minute to five, which leaves five minutes of samples with one label. */
const STEPS_MS = [5, 10, 15, 30, 60, 120, 300, 900, 3_600].map((seconds) => seconds * 1_000);
/** From this span on, labels are whole minutes, which need less room. */
const LONG_SPAN_MS = 2 * MINUTE_MS;

export type Series = { readonly field: keyof ActivitySample; readonly label: string; readonly color: string };

type Props = { readonly samples: readonly ActivitySample[]; readonly series: readonly Series[]; readonly unit: string };

/** The legend gives the values under the pointer, or else the latest ones. */
export function Chart({ samples, series, unit }: Props): ReactNode {
  const { ref: frame, width } = useElementSize();
  const target = useRef<HTMLDivElement>(null);
  const [plot, setPlot] = useState<UPlot | null>(null);
  const isDark = useComputedColorScheme() === 'dark';
  useEffect(() => {
    if (target.current === null || width === 0) return undefined;
    const created = new UPlot(
      { ...optionsOf(series, unit, isDark), width },
      [[], ...series.map(() => [])],
      target.current,
    );
    setPlot(created);
    return () => created.destroy();
  }, [series, unit, isDark, width]);
  useEffect(() => {
    const points = windowed(samples);
    plot?.setData([
      points.map(({ atMs }) => atMs),
      ...series.map(({ field }) => points.map((sample) => sample[field] ?? null)),
    ]);
  }, [plot, samples, series]);
  return (
    <div ref={frame} style={{ minHeight: HEIGHT_PIXELS }}>
      <div ref={target} />
    </div>
  );
}

function optionsOf(series: readonly Series[], unit: string, isDark: boolean): Omit<UPlot.Options, 'width'> {
  const axis = {
    stroke: isDark ? '#9fa8bc' : '#5a6275',
    font: `11px ${getComputedStyle(document.body).fontFamily}`,
    grid: { stroke: '#8890a426', width: 1 },
    ticks: { show: false },
  };
  const withUnit = (value: number): string => formatMeasure(value) + unit;
  const legend =
    (format: (value: number) => string): UPlot.Series.Value =>
    (plot, _value, row, index) => {
      const value = plot.data[row]?.at(index ?? -1);
      return typeof value === 'number' ? format(value) : '–';
    };
  return {
    height: HEIGHT_PIXELS,
    ms: 1,
    cursor: { y: false, drag: { x: false } },
    scales: {
      x: { range: (_plot, min, max) => (max === null ? [null, null] : [Math.min(min, max - MIN_SPAN_MS), max]) },
      y: { range: (_plot, _min, max) => [0, Math.max(1, max * 1.1)] },
    },
    axes: [
      {
        ...axis,
        size: 28,
        incrs: (_plot, _axis, min, max) => STEPS_MS.filter((step) => max - min < LONG_SPAN_MS || step >= MINUTE_MS),
        space: (_plot, _axis, min, max) => (max - min < LONG_SPAN_MS ? 56 : 38),
        values: [
          [MINUTE_MS, '{HH}:{mm}'],
          [1, '{HH}:{mm}:{ss}'],
        ],
      },
      { ...axis, size: 58, values: (_plot, ticks) => ticks.map(withUnit) },
    ],
    series: [
      { label: 'Time', value: legend(formatTime) },
      ...series.map(({ label, color }) => ({
        label,
        stroke: color,
        fill: `${color}14`,
        width: 1.5,
        points: { show: false },
        value: legend(withUnit),
      })),
    ],
  };
}
