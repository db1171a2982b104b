// Shows `open-writes` the statements of a TypeORM runner or a `pg` client, and carries out its verdicts.
import { AsyncLocalStorage } from 'node:async_hooks';
import { EventEmitter } from 'node:events';
import * as timers from 'node:timers';
import { guardClient, refuse, refuseStatement } from './client-guard.js';
import {
  checkStatement,
  isFromWrite,
  noteIdle,
  noteOwnTransaction,
  sharedError,
  turnToAwait,
  type Watch,
} from './open-writes.js';
import type { SqlRunner } from './sql-runner.js';
import { commandsOf, endsTransaction } from './statement-commands.js';
import { noteRefusal } from './transaction-end.js';

// Captured at import, so that a test's fake timers do not end the wait.
const { clearTimeout, setTimeout } = timers;

/** For each write. Its callback may itself be waiting for the statement. */
const MAX_WAIT_MS = 10_000;

/** A statement cannot wait here: by then TypeORM has decided that it needs no transaction of its own. */
const SUBSCRIBER = {
  beforeQuery({ queryRunner, query }: { readonly queryRunner: SqlRunner; readonly query: string }): void {
    try {
      checkStatement(queryRunner, query);
    } catch (error) {
      noteRefusal(queryRunner, query);
      // As after any commit that fails, the caller may release the runner without a rollback.
      if (!isFromWrite(queryRunner) && commandsOf(query).includes('commit'))
        queryRunner.query('ROLLBACK').catch(() => undefined);
      throw error;
    }
    if (query === 'START TRANSACTION') noteOwnTransaction(queryRunner);
  },
};

/** @param subscribers those of the runner's `DataSource` */
export const watchRunner =
  (subscribers: object[]): Watch =>
  () => {
    if (!subscribers.includes(SUBSCRIBER)) subscribers.push(SUBSCRIBER);
    return () => undefined;
  };

export const watchClient: Watch = (client) => {
  const waiting = new Set<NodeJS.Timeout>();
  const stopGuarding = guardClient(client, (send, args) => {
    const checkAndSend = (hasWaited: boolean): unknown => {
      try {
        checkStatement(client, args[0], hasWaited);
      } catch (error) {
        // The rollback of a refused commit comes back here, and stops the writes.
        return refuseStatement((text) => client.query(text), args, error);
      }
      // `pg` calls back in the context of the connection.
      return send(...args.map((each) => (typeof each === 'function' ? AsyncLocalStorage.bind(Object(each)) : each)));
    };
    const turn = turnToAwait(client);
    if (turn === undefined || !canWait(args[0], waiting.size > 0)) return checkAndSend(false);
    return new Promise((resolve) => {
      const endWait = (step: () => unknown): void => {
        clearTimeout(timer);
        if (waiting.delete(timer)) resolve(Promise.try(step));
      };
      const timer = setTimeout(endWait, MAX_WAIT_MS, () => refuse(args, sharedError()));
      waiting.add(timer);
      // Directly on the turn, so that it is sent before the next write begins.
      void turn.then(() => endWait(() => checkAndSend(true)));
    });
  });
  const onReady = ({ status }: { readonly status: string }): void => {
    if (status !== 'I') return;
    noteIdle(client);
    for (const timer of waiting) timer.refresh();
  };
  const { connection } = Object(client);
  const messages = connection instanceof EventEmitter ? connection.prependListener('readyForQuery', onReady) : null;
  return () => {
    stopGuarding();
    messages?.off('readyForQuery', onReady);
  };
};

/** `query` must return a cursor at once. A commit or rollback is meant for the write, unless it follows statements that wait. */
const canWait = (statement: unknown, followsOthers: boolean): boolean =>
  Object(statement).submit === undefined && (followsOthers || !commandsOf(statement).slice(0, 1).some(endsTransaction));
