/** Converts a validated query parameter that may be absent. */
export const optionalNumber = (text: string | undefined): number | undefined =>
  text === undefined ? undefined : Number(text);
