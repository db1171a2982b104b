import { CURRENT_BEHAVIOUR } from '@latchkey/state-machine';
import { expect, it } from 'vitest';
import { isTooOld } from '../../../libs/node-service/src/upgrade/cluster-version.js';
import { clusterVersionOf, isAtLeast, VERSIONS } from '../releases.js';

// A member of 0.1 announces no version.
it.each(VERSIONS.map((version) => ({ version })).filter((release) => isAtLeast(release, '0.2.0')))(
  'a refusal asks to upgrade a member of $version exactly if it lacks the cluster version',
  (release) => {
    for (let needed = 1; needed <= CURRENT_BEHAVIOUR; needed += 1)
      expect(isTooOld(release.version, needed), `version ${needed}`).toBe(needed > clusterVersionOf(release));
  },
);
