/** Makes a service match a whole definition, as a file has it. */
import { invariant } from '@systole/kernel';
import type { Definition } from '@systole/services/definition/options';
import type { DefineCommand } from '@systole/services/planning/command';
import type { ServicePlan } from '@systole/services/planning/plan';
import type { Context } from '../../shell/context.ts';
import { executeService } from './command.ts';

/** In a dry run, what it would be. */
export interface Match extends Pick<ServicePlan, 'action' | 'differences'> {
  /** The answer of `service add` or `service set`. */
  readonly text: string;
}

/** It prints the progress, but not the answer, and asks no question. */
export async function matchDefinition(
  context: Context,
  name: string,
  definition: Definition,
  commandLine: string,
  how: Pick<DefineCommand, 'seen' | 'willApply'> = {},
): Promise<Match> {
  const command = { verb: 'match', name, definition, commandLine, mayAsk: false, ...how } as const;
  const result = await executeService(context, command);
  invariant(result !== undefined, 'only a question can be declined');
  return { action: result.plan.action, differences: result.plan.differences, text: result.text };
}
