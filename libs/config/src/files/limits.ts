export const MAX_FILE_DEPTH = 64;
/** Counted after YAML aliases are expanded. */
export const MAX_EXPANDED_CHARACTERS = 8 * 1024 * 1024;
export const MAX_WARNINGS = 100;
/** Those about unchanged values must not crowd out the others, so more are kept than shown. */
export const MAX_KEPT_WARNINGS = 20_000;
export const MAX_MESSAGE_CHARACTERS = 2_000;
