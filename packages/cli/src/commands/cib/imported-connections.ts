/**
 * Safety check for importing a configuration with remote nodes. Unless systole-remote already runs on such a node, the
 * cluster can neither see nor stop the resources there, and would start a second copy on a member.
 */
import { connections } from '@systole/admission/lint/connections';
import { addedFindings } from '@systole/admission/lint/finding';
import { type Configuration, type ConnectedNode, connectedNodes, resourcesPreferring } from '@systole/cib';
import { formatDiagnostic, SystoleError } from '@systole/kernel';
import type { Context } from '../../shell/context.ts';

/**
 * @returns false if the user does not confirm that the resources are stopped.
 * @throws SystoleError `refused` if confirmation is needed and there is no terminal.
 */
export async function agreeToConnections(
  context: Context,
  before: Configuration,
  after: Configuration,
): Promise<boolean> {
  for (const finding of addedFindings(connections(before), connections(after)))
    context.remark(formatDiagnostic(finding));
  const old = new Set(connectedNodes(before).map(({ name }) => name));
  for (const node of connectedNodes(after)) {
    if (node.kind === 'bundle' || old.has(node.name)) continue;
    const there = resourcesPreferring(after, node.name).filter((id) => id !== node.resource);
    if (there.length > 0 && !(await isStoppedThere(context, node, there))) return false;
  }
  return true;
}

async function isStoppedThere(
  context: Context,
  { kind, name }: ConnectedNode,
  resources: readonly string[],
): Promise<boolean> {
  if (context.options.isForced || context.options.isDryRun) return true;
  const [names, it] = [resources.join(', '), resources.length === 1 ? 'it is' : 'they are'];
  const limitation = kind === 'remote' ? 'cannot probe that node without systole-remote' : 'cannot probe that node';
  const text = `${names} may be running on ${name} and will also be started on a member, because the cluster ${limitation}.`;
  if (!context.terminal.isInteractive) {
    throw new SystoleError(
      'refused',
      `${text} Nothing was imported. Once ${it} stopped there, run: systole --force cib import …`,
    );
  }
  const question = `${text} ${resources.length === 1 ? 'Is it' : 'Are they'} stopped there?`;
  return (await context.terminal.ask(question, ['no', 'yes'])) === 'yes';
}
