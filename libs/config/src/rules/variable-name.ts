/** The environment variable of a setting, for `config exec` and .env files: `limits/max` and `limits-max` are `LIMITS_MAX`. */
export const variableName = (key: string): string => key.toUpperCase().replaceAll(/\W/g, '_');
