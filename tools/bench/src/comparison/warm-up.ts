/** A window that beats all earlier ones by more than this shows that the system is still getting faster. */
const RISING_FACTOR = 1.05;

export type WarmUp = { readonly rates: readonly number[]; readonly isSteady: boolean };

/** Runs windows of load until the rate stops rising, or `maxWindows` of them. */
export async function warmUp(
  rateOfWindow: () => Promise<number>,
  maxWindows: number,
  minWindows: number = 0,
): Promise<WarmUp> {
  const rates: number[] = [];
  while (rates.length < maxWindows) {
    const best = Math.max(...rates);
    const rate = await rateOfWindow();
    rates.push(Math.round(rate));
    if (rates.length >= minWindows && rate <= best * RISING_FACTOR) return { rates, isSteady: true };
  }
  return { rates, isSteady: false };
}
