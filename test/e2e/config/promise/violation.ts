/**
 * - `falseSuccess`: a write succeeded without a warning, and an instance lacks or loses what was written.
 * - `falseAlarm`: a warning, refusal or abort has no cause.
 * - `wrongPlan`: a plan differs from its write.
 * - `wrongStore`: the cluster stores something other than what was written.
 * - `wrongValue`: an instance does not follow the stored settings.
 * - `leak`: an output has a value that its caller may not read.
 */
type Rule = 'falseSuccess' | 'falseAlarm' | 'wrongPlan' | 'wrongStore' | 'wrongValue' | 'leak';

export function check(holds: boolean, rule: Rule, otherwise: string): asserts holds {
  if (!holds) throw new Error(`${rule}: ${otherwise}`);
}
