/** How the tools change the CIB: on the cluster through the node's admission control, or in the file that `CIB_file` names. */
import type { Override } from '@systole/api';
import { type Cib, diff, type Origin } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { overridesAgentState, withAgentMarks } from '@systole/language/draft/agent-state';
import { Draft } from '@systole/language/draft/draft';
import { LanguageProblem, LanguageProblems } from '@systole/language/text/problem';
import {
  type CommandContext,
  type CommandOutput,
  exitCodes,
  failure,
  outputOf,
  success,
  unnamedCaller,
} from './command-context.ts';

/** How often a change is attempted if it conflicts with a concurrent one. */
const attemptsMax = 5;

export interface ChangeOptions {
  /** Describes the change in the history. */
  readonly command: string;
  readonly origin?: Origin;
  /** Overrides admission control (`--force`). */
  readonly override?: Override | undefined;
}

/**
 * `edit` returns the new CIB or a refusal. Agents write from several nodes concurrently and do not retry, so after a conflict the
 * edit is repeated on the current CIB.
 */
export async function changeCib(
  context: CommandContext,
  { command, origin = { type: 'other' }, override }: ChangeOptions,
  edit: (cib: Cib) => Cib | CommandOutput,
): Promise<CommandOutput> {
  for (let attempt = 1; ; attempt++) {
    const { cib, isAgent = false } = context;
    const after = edit(cib);
    if ('code' in after) return after;
    if (context.saveFile !== undefined) return context.saveFile(after, override);
    // Hooks store their state with `crm_attribute`, and cannot be told from operators.
    // A caller with limited permissions may not be allowed to write the marks.
    const isMarked =
      (isAgent || origin.type === 'attribute') &&
      context.refusesFiles !== true &&
      after.configuration !== cib.configuration;
    const configuration = isMarked
      ? withAgentMarks(cib.configuration, after.configuration, isAgent)
      : after.configuration;
    const isOverride = !isAgent && overridesAgentState(cib.configuration, configuration);
    const request = {
      type: 'change',
      change: diff(cib, { ...after, configuration }),
      user: unnamedCaller,
      isFromTool: true,
      command: isOverride ? `${command} (operator)` : command,
      origin: isOverride ? ({ type: 'other' } as const) : origin,
    } as const;
    const answer = await context.request(override === undefined ? request : { ...request, override });
    if (answer.ok || answer.code !== 'conflict' || attempt === attemptsMax) return outputOf(answer);
  }
}

/** Edits the configuration with the shell's code. `edit` returns what to print if the change succeeds, or a refusal. */
export async function changeDraft(
  context: CommandContext,
  options: ChangeOptions,
  edit: (draft: Draft) => CommandOutput,
): Promise<CommandOutput> {
  let result = success();
  const output = await changeCib(context, options, (cib) => {
    try {
      const draft = new Draft(cib.configuration);
      result = edit(draft);
      return result.code === exitCodes.ok ? { ...cib, configuration: draft.finish() } : result;
    } catch (error) {
      if (error instanceof LanguageProblems) return failure(exitCodes.invalidConfiguration, error.message);
      if (!(error instanceof LanguageProblem || error instanceof SystoleError)) throw error;
      return failure(error.code === 'notFound' ? exitCodes.noSuch : exitCodes.invalidConfiguration, error.message);
    }
  });
  return output.code === exitCodes.ok ? result : output;
}
