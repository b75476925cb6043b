/** `systole service abandon-data`: gives up the local data of a service, and binds the service to another node. */
import { dataNodeOf } from '@systole/cib';
import { sh } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { needNode } from '@systole/services/definition/data-choice';
import { assign } from '@systole/services/definition/draft-edits';
import { serviceNamed } from '@systole/services/parts';
import { assignDataNode } from '@systole/services/definition/data-nodes';
import { changeConfiguration, liveCib, serviceCommand } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';

export async function abandonData(context: Context, name: string, node: string): Promise<void> {
  const [{ configuration }, status] = [await liveCib(context), await context.client.status()];
  const { ids, volume } = serviceNamed(configuration, name);
  needNode(node, status);
  if (volume !== undefined)
    throw refused(
      `${name} has a replicated volume. To use an outdated copy, run: ${sh`systole service promote ${name} ${node}`}`,
    );
  const home = dataNodeOf(configuration, name);
  if (home === undefined)
    throw refused(`${name} has no local data. To move it, run: ${sh`systole service move ${name} ${node}`}`);
  if (home === node)
    return context.answer(
      { service: name, changed: false },
      `${name} already uses the data on ${node}; nothing to change`,
    );
  const loss = `${name} will run only on ${node}, with the files that it finds there. Its data on ${home} is not copied, and is never used again.`;
  if (!context.options.isDryRun && !(await context.confirm(`${loss}\nGive up the data on ${home}?`))) return;
  await changeConfiguration(
    context.withOptions({ ...context.options, isForced: true }),
    serviceCommand('abandon-data', name, node),
    (draft) => {
      for (const id of ids) assign(draft, id, 'meta', 'data-storage', id === name ? 'local' : undefined);
      for (const id of ids) assign(draft, id, 'meta', 'data-mounts', undefined);
      assignDataNode(draft, ids, { service: name, node });
    },
    [name],
  );
  if (!context.options.isDryRun)
    context.remark(`${name} now uses the data on ${node}. The files on ${home} were not deleted.`);
}
