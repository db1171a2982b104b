/** Padding is optional, as curl users forget it; white space is not allowed. */
export const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/;

/** Whether the text is base64. Four digits encode three bytes, and a single leftover digit encodes none. */
export const isBase64Text = (text: string): boolean => BASE64.test(text) && text.replace(/=+$/, '').length % 4 !== 1;
