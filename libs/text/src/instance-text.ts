type Instance = { readonly name: string; readonly host: string; readonly pid: number };

/** As in `orders@web-1[4711]`. The client chose this text, so it must be escaped for a terminal. */
export const instanceText = ({ name, host, pid }: Instance): string => `${name}@${host}[${pid}]`;
