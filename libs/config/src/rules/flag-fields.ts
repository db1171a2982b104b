/** The fields of a feature flag in flagd's format. */
export const FLAG_FIELDS: readonly string[] = [
  'state',
  'variants',
  'defaultVariant',
  'targeting',
  'metadata',
  'description',
];
