import { outcomeText, runJob, runText, type ControlStore, type RunJobOptions } from '@latchkey/job-status';
import { useEffect, useRef, useState } from 'react';
import { messageOf } from '@latchkey/text';
import { LIVE, queryClient } from '../api/queries.js';
import type { Tone } from '../components/tones.js';
import { useControl } from './job-queries.js';

export type Report = { readonly tone: Tone; readonly title: string; readonly text: string };

const WITHDRAWAL = 'Closing this view withdraws the request.';

export type Run = {
  readonly isPending: boolean;
  /** Resolves once the request is stored, so that a refusal shows in the dialog. The rest goes to `report`. */
  readonly start: (options: RunJobOptions) => Promise<void>;
};

/** Asks for a run, and follows it for as long as the component is mounted. */
export function useRun(name: string, report: (report: Report) => void): Run {
  const control = useControl();
  const [isPending, setPending] = useState(false);
  const waiting = useRef<AbortController | null>(null);
  useEffect(() => () => waiting.current?.abort(), []);
  const onProgress: RunJobOptions['onProgress'] = ({ stage, run }) =>
    report(
      stage === 'waiting'
        ? { tone: 'accent', title: 'Requested', text: `Waiting for ${runText(name, run)} to end. ${WITHDRAWAL}` }
        : {
            tone: 'accent',
            title: 'Running',
            text: `Started ${runText(name, run)}. It goes on if you close this view.`,
          },
    );
  const follow = async (store: ControlStore, options: RunJobOptions, onStored: () => void): Promise<void> => {
    const { signal } = (waiting.current = new AbortController());
    let isStored = false;
    const commit: ControlStore['commit'] = async (change) => {
      const revision = await store.commit(change);
      if (revision === null || isStored) return revision;
      isStored = true;
      report({ tone: 'accent', title: 'Requested', text: `Waiting for a replica. ${WITHDRAWAL}` });
      onStored();
      return revision;
    };
    setPending(true);
    try {
      const run = await runJob({ ...store, commit }, name, { ...options, signal, onProgress });
      const text = outcomeText(name, run).replace(/^t/, 'T');
      report(
        run.outcome === 'succeeded'
          ? { tone: 'good', title: 'The run succeeded', text }
          : { tone: 'bad', title: 'The run did not succeed', text },
      );
    } catch (error) {
      if (!isStored) throw error;
      report({ tone: 'bad', title: 'The request failed', text: messageOf(error) });
    } finally {
      setPending(false);
      void queryClient.invalidateQueries({ queryKey: [LIVE] });
    }
  };
  return {
    isPending,
    start: (options) =>
      new Promise((resolve, reject) => void control((store) => follow(store, options, resolve)).catch(reject)),
  };
}
