export const SEARCHES: readonly { readonly id: string; readonly series: string; readonly violation: RegExp }[];
