/** `systole service remove`: stops a service with its own timeouts, and only then deletes it. */
import { userInfo } from 'node:os';
import {
  checkAccess,
  type Cib,
  type Configuration,
  describeProcedure,
  diff,
  refusalText,
  resourceIdOf,
  servicesOfConfiguration,
} from '@systole/cib';
import { defined, sh, SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { setRole } from '@systole/language/edits/resource-meta';
import { progressOf } from '@systole/procedures/driven-record';
import { operationTimeouts, serviceNamed } from '@systole/procedures/service-parts';
import { removeService, type ServiceRemoval } from '@systole/procedures/service/steps';
import { changeConfiguration, isAgreed, liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { needDrivenProcedures } from '../../shell/driven.ts';
import { warnOfRiskyChange } from '../../shell/resilience.ts';
import { edited } from './draft-edits.ts';
import { announcing, commandLine, inTurn, runService } from './procedure.ts';
import { needSuccess } from './report.ts';
import { readSettings } from './settings.ts';
import { describeRelease, planRelease } from './volume-removal.ts';

const clusterMarginMs = 60_000;

/** The services that start after this one, each with its order constraint. */
const dependentsOf = (configuration: Configuration, name: string) =>
  servicesOfConfiguration(configuration).flatMap(({ name: dependent, needs }) =>
    needs.filter(({ service }) => service === name).map(({ order }) => ({ dependent, order })),
  );

/**
 * Refuses before the service is stopped if the ACLs deny its deletion. If they are hidden or use groups, only the daemon can
 * tell, and a denial is rolled back.
 */
export function needPermission(before: Cib, after: Cib, user: string): void {
  const { targets, groups } = before.configuration.acls;
  if (groups.length > 0 || !targets.some(({ id, name = id }) => name === user)) return;
  const caller = { user, groups: [] };
  const refusal = checkAccess(before, caller, { type: 'change', after });
  if (refusal !== undefined) throw new SystoleError('permission', refusalText(caller, refusal));
}

export async function remove(context: Context, name: string): Promise<void> {
  const {
    configuration: current,
    status: { procedure },
  } = await context.client.cib();
  // The resources are deleted before a volume's data has been copied back.
  const isCopying = procedure?.kind === 'service-remove-volume' && progressOf(procedure)?.hasEnded !== true;
  if (
    isCopying &&
    procedure.command === commandLine('remove', [name], current) &&
    !current.resources.some(({ id }) => id === name)
  )
    throw new SystoleError(
      'refused',
      `${describeProcedure(procedure)} has not finished yet, and the cluster is continuing it; see: systole status`,
    );
  const named = serviceNamed(current, name);
  for (const { dependent, order } of dependentsOf(current, name))
    context.remark(
      `warning: ${dependent} needs ${name}, and may not work without it; the order ${order} is deleted too`,
    );
  if (context.options.isDryRun) {
    if (named.volume !== undefined) await planRelease(context, current, named, await context.client.status());
    const edit = (draft: Draft): void => removeService(draft, named.ids);
    return void (await changeConfiguration(context, `service remove ${name}`, edit, named.tops));
  }
  if (context.terminal.isInteractive && !(await context.confirm(`Stop and delete ${named.ids.join(', ')}?`))) return;
  // Only the daemons can work on the disks, so a service with a volume must wait for the turn.
  const kind = named.volume === undefined ? 'service-remove' : 'service-remove-volume';
  if (named.volume !== undefined) await needDrivenProcedures(context);
  await inTurn(context, kind, async (turn) => {
    const [cib, status] = [await liveCib(context), await context.client.status()];
    const service = serviceNamed(cib.configuration, name);
    const { ids, tops } = service;
    const volume = await planRelease(context, cib.configuration, service, status);
    const held = status.resources.find(
      ({ id, managed, nodes }) => ids.includes(resourceIdOf(id)) && !managed && nodes.length > 0,
    );
    if (held !== undefined)
      throw new SystoleError(
        'refused',
        `cannot stop ${held.id}, which is unmanaged, blocked or in maintenance; see systole status`,
      );
    const stopped = { ...cib, configuration: edited(cib.configuration, (draft) => setRole(draft, tops, 'Stopped')) };
    const isAsked = context.terminal.isInteractive && !context.options.isForced;
    if (isAsked && !(await isAgreed(context, cib, stopped, ids))) return;
    const rest = new Draft(cib.configuration);
    // The warning has covered these, so they need no remark.
    rest.remove(dependentsOf(cib.configuration, name).map(({ order }) => order));
    removeService(rest, ids);
    const configuration = rest.finish();
    if (configuration.resources.length > 0) await warnOfRiskyChange(context, cib, { ...cib, configuration });
    const { startMs, stopMs } = operationTimeouts(cib.configuration, name);
    const input: ServiceRemoval = {
      name,
      ids,
      stop: diff(cib, stopped),
      timeoutMs: startMs + stopMs + clusterMarginMs,
      ...(volume !== undefined && { volume }),
    };
    const command = commandLine('remove', [name], cib.configuration);
    const progress = await runService(
      context,
      turn,
      { kind, node: volume?.newest?.node ?? status.node, command, input },
      {
        ...(volume && { progress: announcing(context, /^(?:stopping|copying) /) }),
        checkPermissions: () => needPermission(cib, { ...cib, configuration }, userInfo().username),
      },
    );
    await needSuccess(context, name, progress, { verb: 'removed' });
    for (const remark of rest.remarks) context.remark(remark);
    const units = readSettings(cib.configuration, service).programs.filter((program) => program.kind === 'unit');
    for (const { value } of units)
      context.remark(
        `note: ${value} stays disabled if "service add" disabled it; to run it outside the cluster: ${sh`systemctl enable --now ${value}`}`,
      );
    const data = volume && (await describeRelease(context, volume));
    context.answer(
      { service: name, removed: ids, ...defined({ data }) },
      `${name} was stopped and removed.${data === undefined ? '' : `\n${data}`}`,
    );
  });
}
