export const MAX_FILE_DEPTH = 64;
/** Counted after YAML aliases are expanded. */
export const MAX_EXPANDED_CHARACTERS = 8 * 1024 * 1024;
export const MAX_WARNINGS = 100;
export const MAX_MESSAGE_CHARACTERS = 2_000;
