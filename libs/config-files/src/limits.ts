export const MAX_FILE_DEPTH = 64;
/** Counted after YAML aliases are expanded. */
export const MAX_EXPANDED_CHARACTERS = 8 * 1024 * 1024;
export const MAX_WARNINGS = 100;
