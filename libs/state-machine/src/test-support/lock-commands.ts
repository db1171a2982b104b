import type { Command } from '../commands.js';
import type { LeaseId } from '../ids.js';
import { PLAIN_TERMS, type LockEnterCommand, type LockTerms } from '../locks/command-types.js';
import { bytes, lease } from './commands.js';

type Options = Partial<LockTerms & Pick<LockEnterCommand, 'caller' | 'chain' | 'wait'>>;

/** @param names separated by spaces */
export function lockEnter(names: string, number: number, options: Options = {}): LockEnterCommand {
  const { caller = 'c', chain = [], wait = true, ...terms } = options;
  return {
    type: 'lockEnter',
    names: names.split(' '),
    leaseId: lease(number),
    caller,
    chain,
    wait,
    terms: { ...PLAIN_TERMS, ...terms },
    value: bytes(`{"owner":${number}}`),
  };
}

export function lockLeave(name: string, number: number, caller: string = 'c', onlyIfWaiting: boolean = false): Command {
  return { type: 'lockLeave', name, leaseId: lease(number), caller, onlyIfWaiting };
}

export const expire = (leaseId: LeaseId): Command => ({ type: 'leaseExpire', leaseId, lessorTerm: 1 });

export function timedEnter(names: string, leaseNumber: number, holdNumber: number, ttlMs: number = 5_000): Command {
  const enter = lockEnter(names, leaseNumber);
  return { ...enter, type: 'timedEnter', terms: { ...enter.terms, ttlMs }, holdId: lease(holdNumber) };
}
