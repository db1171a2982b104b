/** Injection tokens of the parts that have no class. */
export const CLOCK = Symbol('Clock');
export const NODE_SERVICE = Symbol('NodeService');
