// Imported as namespaces: with an old version, a missing named import would fail before any check could give the cause.
import * as evaluator from '@openfeature/flagd-core';
import * as sdk from '@openfeature/server-sdk';
import { checkEvaluatorVersion } from './evaluator-version.js';

checkEvaluatorVersion();
// This package does not export its version.
if (!('ProviderFatalError' in sdk))
  throw new Error(
    '@latchkey/sdk/openfeature needs @openfeature/server-sdk 1.17 or later; run npm install @openfeature/server-sdk@1',
  );

export const { FeatureFlag, FlagdCore, MemoryStorage } = evaluator;
export const { DefaultLogger, ErrorCode, OpenFeatureEventEmitter, ProviderEvents, ProviderFatalError } = sdk;
