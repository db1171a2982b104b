import type { ConfigNote, ConfigWarning } from '@latchkey/contracts';
import { Box, Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { inPageTerms } from '../api/page-terms.js';
import { Notice } from '../components/tones.js';
import { counted } from '../format.js';

type Props = { readonly warnings: readonly Pick<ConfigWarning, 'message'>[] };

export function WarningList({ warnings }: Props): ReactNode {
  return (
    warnings.length > 0 && (
      <ul className="warnings" aria-label="Warnings">
        {warnings.map(({ message }, index) => (
          <li key={index}>{inPageTerms(message)}</li>
        ))}
      </ul>
    )
  );
}

export function Warnings({ warnings }: Props): ReactNode {
  return (
    warnings.length > 0 && (
      <Notice tone="warn" title={counted(warnings.length, 'warning')}>
        <Box className="scroll" mah="16rem" tabIndex={0}>
          <WarningList warnings={warnings} />
        </Box>
      </Notice>
    )
  );
}

export function Notes({ notes = [] }: { readonly notes: readonly ConfigNote[] | undefined }): ReactNode {
  return notes.map(({ message }, index) => (
    <Text key={index} className="wrap" role="note">
      {inPageTerms(message)}
    </Text>
  ));
}
