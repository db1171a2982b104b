/** Replaces each string, number and boolean in a JSON object with the name of its type. */
export function shapeOf(json: unknown): object {
  return JSON.parse(JSON.stringify(json), (_name, value: unknown) =>
    typeof value === 'object' ? value : typeof value,
  ) as object;
}
