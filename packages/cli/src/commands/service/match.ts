/** Makes a service match a whole definition, as a file has it. */
import { defined, invariant } from '@systole/kernel';
import type { SeenService } from '@systole/services/definition/concurrent-edit';
import type { Definition } from '@systole/services/definition/options';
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
  seen?: SeenService,
): Promise<Match> {
  const command = { verb: 'match', name, definition, commandLine, mayAsk: false, ...defined({ seen }) } as const;
  const result = await executeService(context, command);
  invariant(result !== undefined, 'only a question can be declined');
  return { action: result.plan.action, differences: result.plan.differences, text: result.text };
}
