/** `systole configure graph`: exports resources and constraints as a diagram. */
import { writeFileSync } from 'node:fs';
import { withErrorContext } from '@systole/kernel';
import { configurationGraph, type GraphLanguage, graphLanguages } from '../../render/configuration-graph.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { openSession } from '../../editing/editing-session.ts';

const languageOf = (word: string | undefined): GraphLanguage | undefined =>
  graphLanguages.find((language) => language === word);

/**
 * The format may precede the file name, as in crmsh, or follow it. Otherwise it is inferred from the file extension.
 */
export function readGraphArguments(args: readonly string[]): {
  readonly language: GraphLanguage;
  readonly file: string | undefined;
} {
  const [first, second] = args;
  const before = languageOf(first);
  if (before !== undefined) return { language: before, file: second };
  if (second !== undefined && languageOf(second) === undefined)
    throw new UsageError(
      `graph: expected ${graphLanguages.join(' or ')}, found "${second}"; to render an image, use dot -Tsvg FILE`,
    );
  const isMermaid = first?.endsWith('.mmd') === true || first?.endsWith('.mermaid') === true;
  return { language: languageOf(second) ?? (isMermaid ? 'mermaid' : 'dot'), file: first };
}

export async function graph(context: Context, args: readonly string[]): Promise<void> {
  const { language, file } = readGraphArguments(args);
  const session = await openSession(context);
  const text = configurationGraph(session.draft.items, language);
  if (file === undefined || file === '-') {
    context.answer({ language, graph: text }, text);
    return;
  }
  withErrorContext('failed', `cannot write ${file}`, () => writeFileSync(file, text));
}
