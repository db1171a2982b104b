/**
 * Makes `instanceof` recognise the errors of every copy of the SDK in the process. Bundlers such as that of Next.js give
 * each page its own copy, while the pages share one client.
 * @param name fixed text, because a minifier renames classes
 */
export function brandError(errorClass: { readonly prototype: Error }, name: string): void {
  const brand = Symbol.for(`latchkey.error.${name}`);
  Object.defineProperty(errorClass.prototype, brand, { value: true });
  Object.defineProperty(errorClass, Symbol.hasInstance, {
    configurable: true,
    value(this: unknown, candidate: unknown): boolean {
      // An application's subclass inherits this method, and must match only its own instances.
      if (this !== errorClass) return Function.prototype[Symbol.hasInstance].call(this, candidate);
      return Object.getPrototypeOf(Object(candidate))?.[brand] === true;
    },
  });
}
