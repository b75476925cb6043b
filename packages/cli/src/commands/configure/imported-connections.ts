/**
 * Before a configuration with remote nodes is taken over: what ran there is neither seen nor stopped by this cluster, unless
 * its own executor runs there by now, and would be started a second time on a member.
 */
import { type Configuration, type ConnectedNode, connectedNodes, resourcesPreferring } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { connections } from '@systole/diagnostics/lint/connections';
import { addedFindings, findingInWords } from '@systole/diagnostics/lint/finding';
import type { Context } from '../../shell/context.ts';

/**
 * @returns false if a person says that something still runs there.
 * @throws SystoleError `refused` where no person can be asked.
 */
export async function agreeToConnections(
  context: Context,
  before: Configuration,
  after: Configuration,
): Promise<boolean> {
  for (const finding of addedFindings(connections(before), connections(after))) context.remark(findingInWords(finding));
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
  const sight = kind === 'remote' ? 'sees nothing without systole-remote' : 'cannot see it';
  const text = `${names} may run on ${name} now, where this cluster ${sight}, and will be started on a member.`;
  if (!context.terminal.isInteractive) {
    throw new SystoleError(
      'refused',
      `${text} Nothing was imported. When ${it} stopped there: systole --force cib import …`,
    );
  }
  const question = `${text} ${resources.length === 1 ? 'Is it' : 'Are they'} stopped there?`;
  return (await context.terminal.ask(question, ['no', 'yes'])) === 'yes';
}
