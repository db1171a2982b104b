// What the words after an opening fence mean. docs/internals/writing-docs.md explains them to authors.
import type { CodeBlock } from '../documents.js';

const ATTRIBUTES = ['file', 'terminal', 'exit', 'tested', 'needs'] as const;
/** What the test machine lacks. A block that needs one of these is the only kind that no test runs. */
const NEEDS = ['docker', 'kubernetes', 'systemd', 'checkout', 'release'];

export type Block = CodeBlock & {
  readonly language: string;
  /** Where a failure is reported. */
  readonly place: string;
} & Partial<Record<(typeof ATTRIBUTES)[number], string>>;

export function parseBlock(block: CodeBlock): Block {
  const place = `${block.path}:${block.line}`;
  const [language = '', ...words] = (block.info ?? '').trim().split(/ +/);
  const attributes: Record<string, string> = {};
  for (const word of words) {
    const [name = '', value = ''] = word.split('=');
    if (!ATTRIBUTES.some((known) => known === name) || value === '')
      throw new Error(`${place}: "${word}" is not one of ${ATTRIBUTES.map((known) => `${known}=`).join(' ')}`);
    if (name === 'needs' && !NEEDS.includes(value)) throw new Error(`${place}: needs= takes ${NEEDS.join(', ')}`);
    attributes[name] = value;
  }
  return { ...block, ...attributes, language, place };
}

/** Whether the block runs with its page. */
export const isRun = ({ tested, needs }: Block): boolean => tested === undefined && needs === undefined;
