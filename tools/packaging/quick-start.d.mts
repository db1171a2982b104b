import type { Plugin } from 'rolldown';

export const UNUSED_IMPORTS: readonly { readonly importer: string; readonly id: RegExp }[];
export const omitUnusedImports: Plugin;
export const omitGlobalWebSocket: Plugin;
export const deferFetchClasses: Plugin;
export const requireBuiltins: (...names: string[]) => Plugin;
