import type { InstanceInfo } from '@latchkey/contracts';
import type { Column } from './table.js';

/** As in `orders@web-1[4711]`. The client chose this text, so it must be escaped for a terminal. */
export const instanceText = ({ name, host, pid }: Pick<InstanceInfo, 'name' | 'host' | 'pid'>): string =>
  `${name}@${host}[${pid}]`;

/** It comes last in the released tables, so that their other columns keep their positions. */
export const INSTANCE_COLUMN: Column<{ readonly instance?: InstanceInfo | null | undefined }> = {
  heading: 'INSTANCE',
  cell: ({ instance = null }) => (instance === null ? '-' : instanceText(instance)),
};
