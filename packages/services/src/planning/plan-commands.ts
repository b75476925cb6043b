/** Plans several commands for the same state of the cluster, as the preview of a stack file needs. */
import type { ServiceCommand } from './command.ts';
import { planCommand } from './plan-command.ts';
import type { Planned } from './plan.ts';
import type { Environment, Planning } from './planner.ts';

export function* planCommands(
  commands: readonly ServiceCommand[],
  environment: Environment,
): Planning<readonly Planned[]> {
  const results: Planned[] = [];
  for (const command of commands) results.push(yield* planCommand(command, environment));
  return results;
}
