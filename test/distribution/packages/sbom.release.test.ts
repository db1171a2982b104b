import { expect, it } from 'vitest';
import { readSource } from '../../repo/rules/source-files.js';
import { checkoutVersions, packedTarballs } from '../../support/package-install.js';
import { INSTALL_TIMEOUT_MS } from '../../support/package-project.js';

// A scanner identifies a library by its package URL, and passes a list that lacks it.
it("gives the audit workflow the server's bundled frameworks", { timeout: INSTALL_TIMEOUT_MS }, async () => {
  await packedTarballs();
  const [, scanned = ''] = /--lockfile (\S+)/.exec(readSource('.github/workflows/audit.yml')) ?? [];
  const { components }: { components: { purl: string }[] } = JSON.parse(readSource(scanned));
  const listed = components.map(({ purl }) => decodeURIComponent(purl));
  for (const name of ['@nestjs/core', 'socket.io', 'typeorm', 'class-validator'])
    expect(listed).toContain(`pkg:npm/${name}@${checkoutVersions(name)[name]}`);
});
