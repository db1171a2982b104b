const COUNT = new Intl.NumberFormat('en', { maximumFractionDigits: 1 });
const FRACTION = new Intl.NumberFormat('en', { maximumSignificantDigits: 2 });
const BYTE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

export const formatCount = (count: number): string => COUNT.format(count);

/** One write in 30 s is 0.033 a second, not 0. */
export const formatMeasure = (value: number): string => (value < 1 ? FRACTION : COUNT).format(value);

export const counted = (count: number, noun: string): string =>
  `${formatCount(count)} ${noun}${count === 1 ? '' : 's'}`;

export function formatBytes(bytes: number): string {
  const power = Math.min(BYTE_UNITS.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${formatCount(bytes / 1024 ** power)} ${BYTE_UNITS[power]}`;
}

const twoDigits = (numbers: readonly number[]): string[] => numbers.map((number) => String(number).padStart(2, '0'));

/** Local time, with the date unless it is today. */
export function formatTime(at: number | string): string {
  const date = new Date(at);
  const time = twoDigits([date.getHours(), date.getMinutes(), date.getSeconds()]).join(':');
  if (date.toDateString() === new Date().toDateString()) return time;
  return `${twoDigits([date.getFullYear(), date.getMonth() + 1, date.getDate()]).join('-')} ${time}`;
}
