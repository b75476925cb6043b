/** Chooses and checks the servers of a new database, and plans its resources. */
import type { StatusReport } from '@systole/api';
import { type Cib, clusterOption, diff, unconditionalValues } from '@systole/cib';
import { plannedChanges } from '@systole/diagnostics/decision/plan';
import { defined } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { withValue } from '@systole/language/model/values';
import { refused } from '@systole/procedures/run';
import { recordProperty } from '@systole/ra/replication/record';
import {
  clusterMembers,
  idsOf,
  recordedMembers,
  refuseSharedServer,
  withDatabase,
  withNodes,
} from '@systole/services/databases/definition';
import { credentialsDirectory, databaseKinds } from '@systole/services/databases/kinds';
import { chooseNodes } from '@systole/services/databases/plan';
import type { Difference } from '@systole/services/definition/differences';
import { edited } from '@systole/services/definition/draft-edits';
import { nameProblem, parseOptions } from '@systole/services/definition/validation';
import { present } from '../../host/time-zone.ts';
import { admitLocally, overrideOf, printWarnings } from '../../shell/admission.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { askServers, enforce, handoverOf, judgeStandby, rehearseOn } from './preflight.ts';
import type { SetupOptions, SetupPlan, SetupRequest } from './request.ts';

export const differencesOfNew = (options: SetupOptions): readonly Difference[] =>
  Object.entries(options).flatMap(([option, value]) =>
    option === 'name' ? [] : { option, before: [], after: value === true ? ['yes'] : [value].flat().map(String) },
  );

/** The parameters that the options decide. The members' answers add those of their installation. */
const parametersFor = ({ kind, options }: Pick<SetupRequest, 'kind' | 'options'>, resource: string) => ({
  ...defined({ config: options['server-config'] }),
  ...databaseKinds[kind].parameters,
  credentials: credentialsDirectory(resource),
  ...('tls' in databaseKinds[kind].options && { tls: String(options['no-tls'] !== true) }),
});

/** The servers are stopped only if the cluster will start them again. */
function refuseUnlessItWouldStart(after: Cib, title: string, resource: string, nodes: readonly string[]): void {
  const starts = plannedChanges(after, present()).filter(
    ({ change, rsc }) => (change === 'start' || change === 'promote') && rsc?.split(':')[0] === resource,
  );
  const idle = nodes.filter((node) => !starts.some(({ to }) => to === node));
  if (idle.length > 0)
    throw refused(
      `the cluster would not start ${title} on ${idle.join(', ')}, so nothing was changed. It needs quorum and a fence device, ` +
        'and no node may be in standby or maintenance mode; see "systole status".',
    );
}

export async function planNew(
  context: Context,
  cib: Cib,
  report: StatusReport,
  request: SetupRequest,
): Promise<SetupPlan> {
  const { kind, options, isDeclared } = request;
  const { configuration } = cib;
  const { name = kind, ip = '', nic, standby, 'data-from': dataFrom } = options;
  const problem = nameProblem(name) ?? parseOptions({ ip, nic }).problems[0]?.text;
  if (problem !== undefined) throw new UsageError(problem);
  const { resource, address } = idsOf(name);
  const taken = [name, resource, address].find((id) => new Draft(configuration).find(id) !== undefined);
  if (taken !== undefined) throw refused(`"${taken}" already exists; choose another name with --name`);

  const wanted = { kind, resource, parameters: parametersFor(request, resource) };
  const [former] = recordedMembers(configuration, resource);
  const asked = clusterMembers(configuration).filter(
    (node) => dataFrom === undefined || standby === undefined || [dataFrom, former, ...standby].includes(node),
  );
  const wishes = { dataFrom, standbys: standby, former, preferred: isDeclared ? undefined : report.node };
  const { primary, standbys } = chooseNodes(kind, await askServers(context, wanted, asked), wishes);
  const nodes = [primary, ...standbys].map(({ node }) => node).toSorted();
  const parameters = { ...primary.server.parameters, ...wanted.parameters };
  const database = { ...wanted, name, parameters, nodes, address: { id: address, ip, nic } };
  refuseSharedServer(configuration, database);
  const judged = [
    { on: primary, verdict: primary.server.asPrimary },
    ...standbys.map((on) => judgeStandby(on, primary)),
  ];
  enforce(context, database, judged);

  const alone = edited(withDatabase(configuration, { ...database, nodes: [primary.node] }), (draft) => {
    for (const item of draft.items.filter((one) => one.kind === 'node'))
      draft.update(
        withValue(item, 'attributes', `${resource}-data-status`, item.id === primary.node ? 'FORCED' : undefined),
      );
  });
  const [created, complete] = [alone, withNodes(alone, name, nodes)].map((one) => ({ ...cib, configuration: one })) as [
    Cib,
    Cib,
  ];
  refuseUnlessItWouldStart(complete, databaseKinds[kind].title, resource, nodes);
  if (!clusterOption(configuration, 'fencing-enabled'))
    context.remark('warning: fencing is disabled, so a split brain can leave two primaries');
  // The daemon would refuse the same, but only after the server has been stopped.
  printWarnings(context, await admitLocally(cib, complete, overrideOf(context)));
  await rehearseOn(context, database, primary);
  const existing = unconditionalValues(configuration.options);
  const properties = [...unconditionalValues(alone.options).keys(), recordProperty(resource)].filter(
    (one) => !existing.has(one),
  );
  return {
    database,
    primary: primary.node,
    differences: differencesOfNew(options),
    removed: [],
    setup: {
      kind,
      name,
      creation: { primary: handoverOf(database, primary), address, change: diff(cib, created), properties },
      repairs: [],
      standbys: standbys.map((on) => handoverOf(database, on, primary.node)),
      change: diff(created, complete),
    },
  };
}
