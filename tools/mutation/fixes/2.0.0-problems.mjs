/** Undo the fixes of the list of problems. */
export const FIXES_2_0_PROBLEMS = [
  {
    id: 'backslash-inside-quotes',
    breaks: 'in fish, a name in a printed command runs another command',
    file: 'libs/contracts/src/shell-word.ts',
    find: String.raw`/(['\\])|[^'\\]+/g`,
    replace: "/(')|[^']+/g",
    tests: ['test/e2e/problems/commands.test.ts', '--testNamePattern=one word for fish'],
    undoes: {
      release: '2.0.0',
      fix: 'quoted for fish',
    },
  },
];
