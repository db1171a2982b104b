export const PATTERN_FLAG = '--testNamePattern=';

/** A mutant that does not parse, or uses a name that is gone, fails any test without testing it. So can a busy machine. */
export const NO_EVIDENCE =
  /is not (defined|a function)|Transform failed|Cannot find (module|package)|(Test|Hook) timed out in/;

/** Only a test's own failure is `failed`. A load error, a time-out or a filter that matches nothing is `unclear`. */
export function verdictOf(tests, otherErrors) {
  const failed = tests.filter(({ state }) => state === 'failed');
  const killer = failed.find(({ errors }) => !NO_EVIDENCE.test(errors[0].message));
  if (killer !== undefined)
    return {
      state: 'failed',
      file: killer.file,
      detail: `${killer.file} > ${killer.name}: ${firstLine(killer.errors[0])}`,
    };
  const [error] = [...failed.flatMap(({ errors }) => errors), ...otherErrors];
  if (error !== undefined) return { state: 'unclear', detail: firstLine(error) };
  if (!tests.some(({ state }) => state === 'passed')) return { state: 'unclear', detail: 'no test ran' };
  return { state: 'passed', detail: 'its tests pass' };
}

const firstLine = ({ message }) => String(message).split('\n')[0].slice(0, 120);
