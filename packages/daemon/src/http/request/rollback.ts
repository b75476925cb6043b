/** The configuration that `undo` and `history restore` go back to, for the shell and the console. */
import type { Configuration } from '@systole/cib';
import { ok, type Result } from '@systole/kernel';
import { rolledBack } from '@systole/language/draft/agent-state';
import type { Backend } from './backend.ts';

export function configurationToRestore({ node }: Pick<Backend, 'node'>, epoch: number): Result<Configuration, string> {
  const { replica } = node.controller;
  const earlier = replica.configurationAt(epoch);
  if (!earlier.ok) return earlier;
  const commands = replica.state.records.filter(({ version }) => version.epoch > epoch).map(({ command }) => command);
  return ok(rolledBack(node.cib.configuration, earlier.value, commands));
}
