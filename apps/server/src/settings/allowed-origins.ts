import { SettingsError } from './settings-error.js';

export const ANY_ORIGIN = '*';
const ORIGIN = /^[a-z][a-z0-9+.-]*:\/\/[^/\\?#@*]+\/?$/i;

/** Parses `https://a.example, http://localhost:5173` into origins as browsers send them. @throws SettingsError */
export function parseAllowedOrigins(text: string): readonly string[] {
  return text
    .split(/[\s,]+/)
    .filter((entry) => entry !== '')
    .map((entry) => {
      if (entry === ANY_ORIGIN) return entry;
      if (!ORIGIN.test(entry) || !URL.canParse(entry))
        throw new SettingsError(
          'LATCHKEY_ALLOWED_ORIGINS',
          `${JSON.stringify(entry)} is not an origin such as https://app.example.com:8443 (with a scheme, without a path or wildcard)`,
        );
      const { protocol, host } = new URL(entry);
      return `${protocol}//${host}`;
    });
}
