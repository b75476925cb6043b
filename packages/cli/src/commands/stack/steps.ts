/** Previews or applies one step of a stack file, with the same functions as the `service` and setup commands. */
import { defined, sh } from '@systole/kernel';
import { type Difference, differences } from '@systole/services/definition/differences';
import { type Definition, withOptions } from '@systole/services/definition/options';
import type { Context } from '../../shell/context.ts';
import type { Terminal } from '../../shell/terminal.ts';
import { runService } from '../service/command.ts';
import { matchDefinition } from '../service/match.ts';
import type { Step } from './plan.ts';

export interface Outcome {
  readonly action: 'added' | 'changed' | 'removed' | 'unchanged';
  readonly differences: readonly Difference[];
}

const prefixed = (name: string, text: string): string => text.replaceAll(/^(?=.)/gm, `${name}: `);

/**
 * Runs one service's work with its name before each line. It cannot prompt, because other services run at the same time, and because
 * an answer would be missing from the file.
 */
export async function asService<Result>(
  context: Context,
  name: string,
  { isDryRun, shows }: { readonly isDryRun: boolean; readonly shows: 'nothing' | 'remarks' | 'progress' },
  work: (own: Context) => Promise<Result>,
): Promise<Result> {
  const print = (text: string): void => {
    if (shows === 'progress' && !context.isJson) context.terminal.error(prefixed(name, text));
  };
  const terminal: Terminal = {
    ...context.terminal,
    isInteractive: false,
    isTerminal: false,
    out: print,
    error: print,
    progress: () => undefined,
  };
  const own = context.withOptions({ ...context.options, format: 'text', isDryRun }, terminal);
  own.remarks = [];
  try {
    return await work(own);
  } finally {
    const remarks = own.remarks.map((text) => prefixed(name, text));
    if (shows === 'progress') context.remarks.push(...remarks);
    else if (shows === 'remarks') for (const text of remarks) context.remark(text);
  }
}

const withNeeds = (definition: Definition, needs: readonly string[]): Definition =>
  withOptions(definition, needs.length === 0 ? {} : { needs }, ['needs']);

/** Checks what can be checked before any other step has been applied. */
export async function previewStep(
  context: Context,
  { name, entry, running }: Step,
  how: { readonly command: string; readonly willApply: boolean },
): Promise<Outcome> {
  if (entry === undefined) return { action: 'removed', differences: [] };
  const [{ definition }, { willApply }] = [entry, how];
  const before = running?.definition ?? {};
  const action = running === undefined ? 'added' : 'changed';
  const { needs = [] } = definition;
  const present = needs.filter((need) => before.needs?.includes(need));
  if (present.length === needs.length && [undefined, before.with].includes(definition.with)) {
    const match = await matchDefinition(context, name, definition, how.command, { willApply });
    // The file may only repeat a manual edit.
    return match.differences.length === 0 ? { ...match, action: 'unchanged' } : match;
  }
  // A new need may not exist yet, and the standby check may depend on it.
  const deferred = ['needs', 'with', 'standby-check'] as const;
  const checked = await matchDefinition(
    context,
    name,
    withOptions(definition, withNeeds(before, present), deferred),
    how.command,
    { willApply },
  );
  const rest = differences(before, withOptions(before, definition, deferred));
  return {
    action,
    differences: [...checked.differences.filter(({ option }) => option !== 'needs' && option !== 'with'), ...rest],
  };
}

export async function applyStep(context: Context, { name, entry, running }: Step, command: string): Promise<Outcome> {
  if (entry !== undefined) {
    const seen = defined({ definition: running?.definition });
    const match = await matchDefinition(context, name, entry.definition, command, { seen });
    context.out(match.text);
    return match;
  }
  await runService(context, {
    verb: 'remove',
    name,
    commandLine: sh`service remove ${name}`,
    seen: defined({ definition: running?.definition }),
  });
  return { action: 'removed', differences: [] };
}
