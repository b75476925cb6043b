/** Plans a new database: chooses and checks its servers, and has the cluster take them over. */
import { type Cib, clusterOption, copyRecordOf, diff, unconditionalValues } from '@systole/cib';
import { plannedChanges } from '@systole/diagnostics/decision/plan';
import { defined, indented, listed } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { currentCopies, lastPrimaryOf } from '@systole/ra/copy-record';
import { chooseNodes } from '../databases/choose-nodes.ts';
import { databaseKinds, type DatabaseName } from '../databases/kinds.ts';
import { clusterMembers, nodesOf, withNodes } from '../definition/database-layout.ts';
import { type Database, databaseNamed } from '../definition/database.ts';
import { onlyOn } from '../definition/database-resources.ts';
import { addedText } from '../definition/addition.ts';
import { withNewService } from '../definition/apply.ts';
import { differences } from '../definition/differences.ts';
import { withOptions } from '../definition/options.ts';
import { preflight, refuseDuplicates } from '../definition/preflight.ts';
import type { ServiceRequest } from '../definition/request.ts';
import { serviceNamed } from '../parts.ts';
import type { DatabaseChange } from '../steps/databases.ts';
import { admit } from './checks.ts';
import { type Expecting, expecting } from './expected.ts';
import { surveyNodes } from './nodes.ts';
import type { ServicePlan } from './plan.ts';
import { needQuorum, type Planner, type Planning } from './planner.ts';
import { needFreeServers, needMembers, ownersOfServers } from './database-nodes.ts';
import { needUpgraded } from './database-restart.ts';
import { databaseClaim } from './database-setup.ts';
import { setupOf } from './database-setups.ts';
import { needManagedOn } from './database-standbys.ts';

/** These are later parts of the command. They need running servers, and strict mode would stop writes until a standby has been copied. */
export const laterKeys = ['strict', 'settings', 'read-ip'] as const;

/** Returns the request with its nodes and its installation. */
function* withServers(planner: Planner, request: ServiceRequest, database: Database): Planning<ServiceRequest> {
  const { cib, status } = planner;
  const { definition } = request;
  const { 'data-from': dataFrom, standby: standbys } = definition;
  const record = copyRecordOf(cib, database.resource);
  const former = lastPrimaryOf(record) ?? currentCopies(record)[0];
  const [members, owners] = [clusterMembers(cib.configuration), ownersOfServers(cib.configuration, database)];
  const free = members.filter((node) => !owners.has(node));
  needFreeServers(cib.configuration, database, free.length < 2 ? members : nodesOf(definition));
  const asked = free.filter(
    (node) => dataFrom === undefined || standbys === undefined || [dataFrom, former, ...standbys].includes(node),
  );
  planner.progress(`Checking ${asked.join(', ')} …`);
  const candidates = yield* setupOf(database.kind).inspect(planner, database, asked);
  // A file means the same on every member.
  const preferred = request.isWhole === true ? undefined : status.node;
  const { primary, standbys: chosen } = chooseNodes(database.kind, candidates, {
    dataFrom,
    standbys,
    former,
    preferred,
  });
  return {
    ...request,
    definition: withNodes(definition, [primary.node, ...chosen]),
    named: request.named.union(new Set(['data-from', 'standby'] as const)),
    installation: primary.server.parameters,
  };
}

/** The servers are stopped only if the cluster will start them again. */
function needStarts({ present }: Planner, after: Cib, { kind, resource, definition }: Database): void {
  // With a promotion score from an earlier attempt, the plan lists the start as a promotion.
  const starts = plannedChanges(after, present).filter(
    ({ change, rsc }) => (change === 'start' || change === 'promote') && rsc?.split(':')[0] === resource,
  );
  const idle = nodesOf(definition).filter((node) => !starts.some(({ to }) => to === node));
  if (idle.length > 0)
    throw refused(
      `the cluster would not start ${databaseKinds[kind].title} on ${idle.join(', ')}, so nothing was changed. ` +
        'It needs quorum and a fence device; see "systole status".',
    );
}

function* checkAddresses(planner: Planner, request: ServiceRequest): Planning {
  const { surveys } = yield* surveyNodes(planner, request);
  const { problems } = preflight(request.definition, surveys);
  if (problems.length > 0 && !planner.isForced)
    throw refused(`cannot add ${request.name}; nothing was changed:${indented(problems)}`, { problems });
  for (const text of problems) planner.remark(`warning: ${text}`);
}

export function* planNewDatabase(planner: Planner, given: ServiceRequest, kind: DatabaseName): Planning<ServicePlan> {
  const { cib } = planner;
  const [{ name }, { title }, setup] = [given, databaseKinds[kind], setupOf(kind)];
  needQuorum(planner, `setting up ${title}`);
  needMembers(cib.configuration, given.definition);
  refuseDuplicates(cib.configuration, given.definition);
  const later = laterKeys.filter((key) => given.definition[key] !== undefined && given.definition[key] !== false);
  if (later.some((key) => key !== 'strict')) needUpgraded(planner);
  const first = { ...given, definition: withOptions(given.definition, {}, laterKeys) };
  const planned = {
    ...databaseNamed(withNewService(cib.configuration, first, []), name),
    definition: first.definition,
  };
  const added = { action: 'added', differences: differences({}, given.definition) } as const;
  const facts = { service: name, changed: true };
  if (setup.startsServers && !planner.mayStartServers)
    return {
      ...added,
      preview: { facts, text: `The command would set up ${title}. A dry run does not inspect its servers.` },
    };

  const request = yield* withServers(planner, first, planned);
  const [primary = '', ...standbys] = nodesOf(request.definition);
  const configuration = withNewService(cib.configuration, request, []);
  const [database, complete] = [databaseNamed(configuration, name), { ...cib, configuration }];
  needManagedOn(planner, name, [primary, ...standbys]);
  needStarts(planner, complete, database);
  yield* checkAddresses(planner, request);
  if (!clusterOption(cib.configuration, 'fencing-enabled'))
    planner.remark('warning: fencing is disabled, so a split brain can leave two primaries');
  admit(planner, complete);
  const takeover = yield* setup.takeOver(planner, database, { primary, standbys, isNew: true });

  const created = { ...cib, configuration: onlyOn(configuration, [name, kind], primary) };
  const { tops, ids, addresses } = serviceNamed(configuration, name);
  const existing = unconditionalValues(cib.configuration.options);
  const input: DatabaseChange & Expecting = {
    name,
    resource: database.resource,
    primary,
    creation: {
      change: diff(cib, created),
      tops,
      ids,
      addresses: addresses.map(({ id }) => id),
      properties: [...unconditionalValues(configuration.options).keys()].filter((one) => !existing.has(one)),
      record: { former: copyRecordOf(cib, database.resource) },
    },
    handovers: takeover.handovers,
    change: diff(created, complete),
    ...expecting(planner, request, configuration),
  };
  const summary = `set up ${title} with the data on ${primary}, and a copy on ${listed(standbys)}`;
  const text = addedText(cib.configuration, configuration);
  const report = {
    verb: 'added',
    restored: ', and all changes were rolled back',
    facts: { changed: true, text },
    text: '',
    state: 'database',
    standbys: { nodes: standbys },
    ...defined({ remarks: takeover.remarks }),
  } as const;
  return {
    ...added,
    preview: {
      facts: { ...facts, text },
      text: `The command would ${summary}.\nIt would add this configuration:${indented(text.split('\n'))}`,
    },
    announcement: `The command will ${summary}.`,
    work: { type: 'procedure', claim: databaseClaim(planner, input), report },
    ...(later.length > 0 && { hasMore: true }),
  };
}
