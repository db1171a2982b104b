import type { IncomingMessage } from 'node:http';

const MAX_BODY_CHARACTERS = 16_384;

/** The JSON of a small response; null if it is none, or is cut off. */
export async function readJsonBody(response: IncomingMessage): Promise<unknown> {
  try {
    let text = '';
    for await (const chunk of response.setEncoding('utf8')) {
      text += chunk;
      if (text.length > MAX_BODY_CHARACTERS) return null;
    }
    return JSON.parse(text);
  } catch {
    return null;
  }
}
