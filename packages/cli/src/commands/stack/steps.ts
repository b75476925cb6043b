/** Applies one step of a stack file, as a `service` command. */
import { defined, invariant, sh } from '@systole/kernel';
import type { ServicePlan } from '@systole/services/planning/plan';
import type { Context } from '../../shell/context.ts';
import type { Terminal } from '../../shell/terminal.ts';
import { executeService } from '../service/command.ts';
import type { Step } from './plan.ts';

export type Outcome = Pick<ServicePlan, 'action' | 'differences'>;

/** The inspections and procedures of databases and volumes need the whole cluster. */
export const isExclusive = ({ entry, running }: Step): boolean =>
  (entry?.definition.database ?? entry?.definition.data ?? running?.parts.volume) !== undefined;

export const prefixed = (name: string, text: string): string => text.replaceAll(/^(?=.)/gm, `${name}: `);

/**
 * Prints the service's name before each line. It cannot prompt, because other services run at the same time, and because an answer
 * would be missing from the file.
 */
export async function applyStep(
  context: Context,
  { name, entry, running }: Step,
  commandLine: string,
): Promise<Outcome> {
  const print = (text: string): void => (context.isJson ? undefined : context.terminal.error(prefixed(name, text)));
  const terminal: Terminal = {
    ...context.terminal,
    isInteractive: false,
    isTerminal: false,
    out: print,
    error: print,
    progress: () => undefined,
  };
  const own = context.withOptions({ ...context.options, format: 'text' }, terminal);
  own.remarks = [];
  const seen = defined({ definition: running?.definition });
  try {
    const result = await executeService(
      own,
      entry === undefined
        ? { verb: 'remove', name, seen, commandLine: sh`service remove ${name}` }
        : { verb: 'match', name, seen, commandLine, definition: entry.definition },
    );
    invariant(result !== undefined, 'only a question can be declined');
    own.answer(result.facts, result.text);
    return result.plan;
  } finally {
    context.remarks.push(...own.remarks.map((text) => prefixed(name, text)));
  }
}
