// The SDK's peer ranges accept any version, so that it installs beside the OpenFeature packages that an application already has.
// This file is a CommonJS chunk of its own in the package (tools/packaging/sdk-bundle.mjs).
import manifest from '@openfeature/flagd-core/package.json' with { type: 'json' };

/** Another major version may evaluate the same rule differently. @throws Error */
export function checkEvaluatorVersion(): void {
  if (!manifest.version.startsWith('4.'))
    throw new Error(
      `@latchkey/sdk/openfeature needs @openfeature/flagd-core 4, but ${manifest.version} is installed; run npm install @openfeature/flagd-core@4`,
    );
}
