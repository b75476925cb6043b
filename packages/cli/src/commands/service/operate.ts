/** `systole service start`, `stop`, `restart`, `move`, `clear`, `cleanup` and `refresh`: the resource commands, for a whole service. */
import type { ServiceParts } from '@systole/cib';
import { started, stopped, subjectsOf } from '@systole/diagnostics/outcome/wanted-state';
import { Draft } from '@systole/language/draft/draft';
import { clearService, serviceNamed, startService, stoppedWith, stopService } from '@systole/language/edits/service';
import { changeConfiguration } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';

type Command = (context: Context, args: readonly string[]) => Promise<void>;

/** @throws SystoleError if there is no such service. */
const partsOf = async (context: Context, name: string): Promise<ServiceParts> =>
  serviceNamed((await context.client.cib()).configuration, name);

export const start: Command = async (context, [name = '']) => {
  const { tops } = await partsOf(context, name);
  const before = context.options.waitMs === undefined ? undefined : await context.client.status();
  await changeConfiguration(
    context,
    `service start ${name}`,
    (draft) => startService(draft, name),
    tops,
    (subjects) => started(subjects, before),
  );
};

export const stop: Command = async (context, [name = '']) => {
  const { configuration } = await context.client.cib();
  const { tops } = serviceNamed(configuration, name);
  const wanted = stopped(subjectsOf(new Draft(configuration), stoppedWith(configuration, name)));
  await changeConfiguration(
    context,
    `service stop ${name}`,
    (draft) => stopService(draft, name),
    tops,
    () => wanted,
  );
};

/** A bare address and a hand-written promotable clone have no servers that could take turns. */
export const restart: Command = async (context, [name = '']) => {
  const { configuration } = await context.client.cib();
  const service = serviceNamed(configuration, name);
  const [{ layoutOf }, { isPromotable }, { databaseOf }, { commandLine, runService }] = await Promise.all([
    import('@systole/services/definition/layout'),
    import('@systole/services/definition/adoption'),
    import('@systole/services/definition/database-layout'),
    import('./command.ts'),
  ]);
  const layout = layoutOf(configuration, service);
  if (service.servers.length === 0 || (isPromotable(layout) && databaseOf(layout) === undefined))
    return await (await import('../resource/resource.ts')).restart(context, [name]);
  await runService(context, { verb: 'restart', name, commandLine: commandLine('restart', [name]) });
};

export const move: Command = async (context, args) => {
  await partsOf(context, args[0] ?? '');
  await (await import('../resource/move.ts')).move(context, args, 'service');
};

export const clear: Command = async (context, args) => {
  const [name = '', node] = args;
  await changeConfiguration(context, `service clear ${args.join(' ')}`, (draft) => clearService(draft, name, node));
};

export const cleanUp: Command = async (context, args) => {
  if (args[0] !== undefined) await partsOf(context, args[0]);
  await (await import('../resource/resource.ts')).cleanUp(context, args);
};

export const refresh: Command = async (context, args) => {
  await partsOf(context, args[0] ?? '');
  await (await import('../resource/resource.ts')).clearHistory(context, args, true, 'service');
};
