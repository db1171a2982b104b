import { parseFireTime, timeText, type RunJobOptions } from '@latchkey/job-status';
import { Text, TextInput } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { messageOf } from '@latchkey/text';
import { formatTime } from '../format.js';
import { ControlDialog } from './control-dialog.js';

type Props = {
  readonly name: string;
  readonly fireTimeMs: number;
  readonly onRun: (options: RunJobOptions) => Promise<void>;
  readonly onClose: () => void;
};

/** Always sends the time that it shows, even if the job fires again while the dialog is open. */
export function RunDialog({ name, fireTimeMs, onRun, onClose }: Props): ReactNode {
  const [text, setText] = useState(timeText(fireTimeMs));
  const { fireTime, problem } = readTime(text);
  return (
    <ControlDialog
      verb="Run"
      name={name}
      action={fireTime ? (options) => onRun({ ...options, fireTime }) : null}
      onClose={onClose}
    >
      <TextInput
        label="Fire time"
        description={fireTime ? `${formatTime(fireTime.getTime())} in your time zone` : 'A past time'}
        value={text}
        error={problem}
        onChange={({ target }) => setText(target.value)}
      />
      <Text c="dimmed">
        One replica runs the job for this fire time, after any current run and also during a pause. It resumes from that
        time's checkpoint. Without one, as after a success, it does all of the work again.
      </Text>
    </ControlDialog>
  );
}

function readTime(text: string): { readonly fireTime?: Date; readonly problem?: string } {
  try {
    return { fireTime: parseFireTime(text) };
  } catch (error) {
    return { problem: messageOf(error) };
  }
}
