import type { SdkBuild } from '../clients/sdk-client.js';

/** A test that has the build of 0.6 puts it here. Some releases of the profile `periods` then use it. */
export const OLDER: { sdk: SdkBuild | null } = { sdk: null };
