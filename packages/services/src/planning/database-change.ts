/**
 * Plans the change of a database. Its nodes, TLS, strict mode and client networks change without a restart, each after its own checks.
 * All other options change as those of any service.
 */
import { diff } from '@systole/cib';
import { defined, indented, listed, sh } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { credentialsDirectory, databaseKinds } from '../databases/kinds.ts';
import { nodesOf, withNodes } from '../definition/database-layout.ts';
import { changeMembers } from '../databases/members.ts';
import { type Database, databaseNamed } from '../definition/database.ts';
import { describeServers, primaryOf, serverRow } from '../definition/database-servers.ts';
import { withChangedService } from '../definition/apply.ts';
import { changesOf } from '../definition/change-plan.ts';
import { describeDifference, differingKeys } from '../definition/differences.ts';
import { type Definition, type OptionKey, withOptions } from '../definition/options.ts';
import { preflight, refuseDuplicates } from '../definition/preflight.ts';
import { ipOf, isSameIp } from '../definition/programs.ts';
import type { ServiceRequest } from '../definition/request.ts';
import { serviceNamed } from '../parts.ts';
import type { DatabaseChange } from '../steps/databases.ts';
import { admit } from './checks.ts';
import { expecting } from './expected.ts';
import { surveyNodes } from './nodes.ts';
import { type ProcedureWork, type Report, type ServicePlan, unchanged } from './plan.ts';
import { type ExistingService, needQuorum, type Planner, type Planning } from './planner.ts';
import { inSequence, planSet } from './set.ts';
import { needFreeServers, needMembers } from './database-nodes.ts';
import { needPrepared, needUpgraded, planSettings } from './database-restart.ts';
import { databaseClaim } from './database-setup.ts';
import { setupOf } from './database-setups.ts';
import { needManagedOn, workingStandbys } from './database-standbys.ts';

const nodeKeys = ['data-from', 'standby'] as const;
const ownKeys = [...nodeKeys, 'tls', 'strict', 'allow', 'settings', 'read-ip'] as const;

/** The request with only these of its options. */
const limited = (request: ServiceRequest, current: Definition, keys: readonly OptionKey[]): ServiceRequest => ({
  ...request,
  definition: withOptions(current, request.definition, keys),
  named: request.named.intersection(new Set(keys)),
});

/** Options that describe the database as it is are no change, however they are spelled. */
export function* normalized(planner: Planner, request: ServiceRequest, database: Database): Planning<ServiceRequest> {
  const { kind, name, resource, parameters, definition: current } = database;
  const { selector, selects, settingsOf, addressParameter } = databaseKinds[kind];
  const [{ named, definition }, primary] = [request, primaryOf(planner.status, resource)];
  if (
    selector !== undefined &&
    named.has(selector) &&
    definition[selector] !== undefined &&
    !selects(definition, parameters)
  )
    throw refused(
      `${name} uses the server with ${settingsOf(parameters)}, which cannot be changed; add another database`,
    );
  const address = parameters[addressParameter ?? ''];
  if (address !== undefined && named.has('ip') && definition.ip?.some((ip) => isSameIp(ip, address)) !== true)
    throw refused(`${name} replicates through the address ${address}, which cannot be changed`);
  const given = withOptions({}, definition, named.intersection(new Set(nodeKeys)));
  const before = nodesOf(current);
  const { added, removed } = changeMembers({
    name,
    current: before,
    primary,
    dataFrom: given['data-from'],
    standbys: given.standby,
  });
  if (added.length > 0) needMembers(planner.cib.configuration, { standby: added });
  const nodes = [...before.filter((node) => !removed.includes(node)), ...added];
  if (removed.length > 0 && nodes.length < 2) throw refused(`${name} needs a standby; specify one with --standby`);
  const kept = selector === undefined ? [] : [selector];
  const spelled = {
    ...request,
    definition: withNodes(withOptions(definition, current, kept), nodes),
    named: named.difference(new Set(kept)).union(new Set(added.length + removed.length > 0 ? nodeKeys : [])),
  };
  const { complete } = setupOf(kind);
  return complete === undefined ? spelled : yield* complete(planner, database, spelled, primary);
}

interface Part {
  readonly request: ServiceRequest;
  /** Replaces the procedure that only edits the configuration. */
  readonly claim?: ProcedureWork['claim'] | undefined;
  readonly members?: Pick<DatabaseChange, 'handovers' | 'members' | 'readAddress'>;
  readonly report?: Pick<Report, 'standbys' | 'closing'>;
}

function planOf(
  planner: Planner,
  { name, resource }: Database,
  { request, claim, members, report }: Part,
): ServicePlan {
  const { cib, status } = planner;
  const after = { ...cib, configuration: withChangedService(cib.configuration, request, []) };
  admit(planner, after);
  const changes = changesOf(cib.configuration, after.configuration, name);
  const primary = primaryOf(status, resource) ?? status.node;
  const input: DatabaseChange = { name, resource, primary, handovers: [], ...members, change: diff(cib, after) };
  const procedure = claim ?? databaseClaim(planner, input);
  const expected = expecting(planner, request, after.configuration);
  const facts = { service: name, changed: true, changes };
  const summary = `change ${name}:${indented(changes.map(describeDifference))}`;
  return {
    action: 'changed',
    differences: changes,
    preview: { facts, text: `The command would ${summary}` },
    announcement: `The command will ${summary}`,
    work: {
      type: 'procedure',
      claim: { ...procedure, input: { ...(procedure.input as object), ...expected } },
      report: {
        verb: 'changed',
        restored: ', and all changes were rolled back',
        facts,
        text: '',
        state: 'database',
        ...report,
      },
    },
  };
}

/** The last standby that works is removed only when another one has caught up, so a replacement has two parts. */
function* planNodes(planner: Planner, database: Database, wanted: ServiceRequest): Planning<ServicePlan> {
  const { cib, status, isForced } = planner;
  const { kind, name, resource } = database;
  const [before, after] = [nodesOf(database.definition), nodesOf(wanted.definition)];
  const [added, leaving] = [
    after.filter((node) => !before.includes(node)),
    before.filter((node) => !after.includes(node)),
  ];
  const working = workingStandbys(planner, resource, before);
  const mustWait = !isForced && working.length > 0 && working.every((node) => leaving.includes(node));
  if (mustWait && added.length === 0)
    throw refused(
      `${listed(leaving)} cannot be removed yet, because no other standby has caught up; see "systole status", and repeat this command, or use --force`,
    );
  const removed = mustWait ? [] : leaving;
  const request = mustWait ? { ...wanted, definition: withNodes(wanted.definition, [...before, ...added]) } : wanted;
  needFreeServers(cib.configuration, database, added);
  if (added.length > 0) needManagedOn(planner, name, added);
  const next = databaseNamed(withChangedService(cib.configuration, request, []), name);
  const nodes = { primary: primaryOf(status, resource) ?? '', standbys: added, isNew: false };
  const { handovers } = added.length === 0 ? { handovers: [] } : yield* setupOf(kind).takeOver(planner, next, nodes);
  const closing = removed.map((node) => `${node} is no longer a standby. Its data stays on its disk.`).join('\n');
  const plan = planOf(planner, database, {
    request,
    members: { handovers, members: { added, removed } },
    report: { standbys: { nodes: added, wereProbed: databaseKinds[kind].nodesParameter !== undefined }, closing },
  });
  if (!mustWait) return plan;
  const { differences, preview } = planOf({ ...planner, remark: () => undefined }, database, { request: wanted });
  return { ...plan, differences, preview, hasMore: true };
}

/** Returns undefined if the database has TLS, and its servers need nothing else. */
function* planTls(planner: Planner, database: Database, given: ServiceRequest): Planning<ServicePlan | undefined> {
  const { kind, name, resource, parameters } = database;
  const isOn = database.definition.tls !== false;
  if (given.definition.tls === false) return isOn ? planOf(planner, database, { request: given }) : undefined;
  const request = { ...given, installation: { credentials: credentialsDirectory(resource), ...parameters } };
  const next = databaseNamed(withChangedService(planner.cib.configuration, request, []), name);
  const claim = yield* setupOf(kind).encrypt(planner, next, primaryOf(planner.status, resource));
  if (isOn && claim === undefined) return undefined;
  return planOf(planner, database, { request, claim, report: { closing: 'Replication is encrypted.' } });
}

/** @param isLater An earlier part of the command brings a standby. */
function planStrict(planner: Planner, database: Database, request: ServiceRequest, isLater: boolean): ServicePlan {
  const { name, resource, definition } = database;
  const isStrict = request.definition.strict === true;
  const isInSync = (node: string): boolean =>
    serverRow(planner.status, resource, node)?.replication?.state === 'in-sync';
  if (isStrict && !isLater && !planner.isForced && !nodesOf(definition).some(isInSync))
    throw refused(
      `no standby of ${name} is in sync, so strict mode would stop all writes. When one is, run: ${sh`systole service set ${name} --strict`}`,
    );
  const closing = isStrict ? 'Strict mode is on: no write succeeds while there is no standby.' : 'Strict mode is off.';
  return planOf(planner, database, { request, report: { closing } });
}

/** The change may be what lets the servers start again, so it must not need a primary. */
function planAnySettings(planner: Planner, database: Database, request: ServiceRequest): ServicePlan {
  const { name, resource } = database;
  if (primaryOf(planner.status, resource) !== undefined) return planSettings(planner, database, request);
  needUpgraded(planner);
  needPrepared(planner, name);
  const closing = 'No server was restarted. Each node tests the settings before its next start.';
  return planOf(planner, database, { request, report: { closing } });
}

function* planReadAddress(planner: Planner, database: Database, request: ServiceRequest): Planning<ServicePlan> {
  const { configuration } = planner.cib;
  const { name, resource, definition: current } = database;
  const { 'read-ip': ip, nic } = request.definition;
  if (ip === undefined) return planOf(planner, database, { request });
  needUpgraded(planner);
  const definition = { ip: [ip], ...defined({ nic }) };
  if (!isSameIp(ip, current['read-ip'] ?? '')) {
    refuseDuplicates(configuration, definition);
    const { surveys } = yield* surveyNodes(planner, { name, definition, named: new Set(['ip']) });
    const { problems } = preflight(definition, surveys);
    if (problems.length > 0 && !planner.isForced)
      throw refused(`${name} cannot have the read address; nothing was changed:${indented(problems)}`, { problems });
    for (const text of problems) planner.remark(`warning: ${text}`);
  }
  const { readAddress } = serviceNamed(withChangedService(configuration, request, []), name);
  const isTested = primaryOf(planner.status, resource) !== undefined;
  if (isTested) needManagedOn(planner, name, []);
  return planOf(planner, database, {
    request,
    members: { handovers: [], ...defined({ readAddress: isTested ? readAddress?.id : undefined }) },
    report: { closing: `Read-only clients can connect to ${ipOf(ip)}.` },
  });
}

export function* planDatabaseChange(
  planner: Planner,
  given: ServiceRequest,
  existing: ExistingService,
): Planning<ServicePlan> {
  const database = databaseNamed(planner.cib.configuration, given.name);
  const { name, resource, definition: current } = database;
  const request = yield* normalized(planner, given, database);
  const changed = differingKeys(current, request.definition);
  const only = (...keys: readonly OptionKey[]): ServiceRequest => limited(request, current, keys);
  const hasNodes = nodeKeys.some((key) => changed.includes(key));
  if (changed.length > 0) needQuorum(planner, '"service set"');
  const parts: ServicePlan[] = [];
  // Ending strict mode must not wait for anything else.
  const strict = changed.includes('strict') ? planStrict(planner, database, only('strict'), hasNodes) : undefined;
  if (strict !== undefined && request.definition.strict !== true) parts.push(strict);
  if (hasNodes) parts.push(yield* planNodes(planner, database, only(...nodeKeys)));
  const tls = request.named.has('tls') ? yield* planTls(planner, database, only('tls')) : undefined;
  if (tls !== undefined) parts.push(tls);
  if (changed.includes('allow')) parts.push(planOf(planner, database, { request: only('allow') }));
  if (changed.includes('settings')) parts.push(planAnySettings(planner, database, only('settings')));
  if (changed.includes('read-ip')) parts.push(yield* planReadAddress(planner, database, only('read-ip')));
  const unlike = new Set([...changed, ...differingKeys(existing.loaded.stored, request.definition)]);
  const others = only(...unlike.intersection(request.named).difference(new Set(ownKeys)));
  const rest = others.named.size === 0 ? undefined : yield* planSet(planner, others, existing);
  if (rest?.work !== undefined) parts.push(rest);
  if (strict !== undefined && request.definition.strict === true) parts.push(strict);
  if (parts.length > 0) return inSequence(name, parts);
  return unchanged({ service: name }, `${describeServers(planner.status, resource, current)}\nNothing was changed.`);
}
