/**
 * A function whose calls go to `call`. It keeps the properties of the original, such as those of a spy.
 * @param described has the metadata to keep, which belongs to a function's identity
 */
export function intercepted<Original extends object>(
  original: Original,
  call: (self: unknown, args: unknown[]) => unknown,
  described: object = original,
): Original {
  const proxy = new Proxy(original, { apply: (_, self, args) => call(self, args) });
  for (const name of Reflect.getMetadataKeys(described))
    Reflect.defineMetadata(name, Reflect.getMetadata(name, described), proxy);
  return proxy;
}
