import type { ClientCore } from '../client-core.js';

/** Returns a function that gives each client its own value, which it makes on first use. */
export function perClient<Value>(make: (core: ClientCore) => Value): (core: ClientCore) => Value {
  const values = new WeakMap<ClientCore, Value>();
  return (core) => {
    const value = values.get(core) ?? make(core);
    values.set(core, value);
    return value;
  };
}
