import type { InstanceInfo } from '@latchkey/contracts';
import { instanceText } from '@latchkey/text';
import type { Column } from './table.js';

/** It comes last in the released tables, so that their other columns keep their positions. */
export const INSTANCE_COLUMN: Column<{ readonly instance?: InstanceInfo | null | undefined }> = {
  heading: 'INSTANCE',
  cell: ({ instance = null }) => (instance === null ? '-' : instanceText(instance)),
};
