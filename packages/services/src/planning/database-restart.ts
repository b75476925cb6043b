/** Plans the restart of a database, and the change of its `settings`. */
import { diff } from '@systole/cib';
import { defined, indented, listed, sh } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { placementsOf } from '@systole/language/edits/placement';
import { refused } from '@systole/procedures/run';
import { withChangedService } from '../definition/apply.ts';
import { changesOf } from '../definition/change-plan.ts';
import type { Database } from '../definition/database.ts';
import { primaryOf } from '../definition/database-servers.ts';
import { describeDifference } from '../definition/differences.ts';
import type { ServiceRequest } from '../definition/request.ts';
import { operationTimeouts, serviceNamed } from '../parts.ts';
import { databaseRestartKind, membersOf, preparedDatabases } from '../preparation.ts';
import type { DatabaseRestart } from '../steps/database-restart.ts';
import { admit } from './checks.ts';
import { needManagedOn, workingStandbys } from './database-standbys.ts';
import { expecting } from './expected.ts';
import type { ServicePlan } from './plan.ts';
import { needQuorum, type Planner } from './planner.ts';

/** For scheduling, and for a restarted standby to catch up. */
const marginMs = 180_000;

/** Only for feature set 16, whose nodes would ignore what is asked of them. @throws SystoleError `refused` */
export function needUpgraded({ isUpgraded }: Planner): void {
  if (!isUpgraded) throw refused('the members run different releases of Systole; finish the upgrade first');
}

/** @throws SystoleError `refused` if the nodes do not configure the servers. */
export function needPrepared({ cib }: Planner, name: string): void {
  if (!preparedDatabases(cib.configuration).some(({ service }) => service === name))
    throw refused(
      `the cluster does not manage the credentials or the files of ${name}; first run: ${sh`systole service set ${name} --tls`}`,
    );
}

function rollOf(planner: Planner, { name, resource, definition }: Database) {
  const { cib, status } = planner;
  needUpgraded(planner);
  const primary = primaryOf(status, resource);
  const standbys = membersOf(cib, resource).flatMap(({ node, role }) => (role === 'standby' ? node : []));
  needManagedOn(planner, name, [primary ?? [], standbys].flat());
  if (primary === undefined) throw refused(`${name} has no primary; see: ${sh`systole service explain ${name}`}`);
  // The switchover would replace that constraint.
  if (placementsOf(new Draft(cib.configuration), name).includes(`cli-prefer-${name}`))
    throw refused(`a move pins the primary of ${name} to a node; first run: ${sh`systole service clear ${name}`}`);
  const { startMs, stopMs } = operationTimeouts(cib.configuration, name);
  const { addresses, readAddress } = serviceNamed(cib.configuration, name);
  const input: DatabaseRestart = {
    name,
    resource,
    isStrict: definition.strict === true,
    addresses: addresses.map(({ id }) => id),
    ...defined({ readAddress: readAddress?.id }),
    timeoutMs: startMs + stopMs + marginMs,
  };
  return { primary, standbys, input };
}

const claimOf = ({ status, commandLine }: Planner, input: DatabaseRestart) => ({
  kind: databaseRestartKind,
  node: status.node,
  command: commandLine,
  input,
});

export function planDatabaseRestart(planner: Planner, database: Database): ServicePlan {
  const { name, resource } = database;
  needQuorum(planner, '"service restart"');
  const { primary, standbys, input } = rollOf(planner, database);
  const hasSuccessor = workingStandbys(planner, resource, standbys).length > 0;
  if (!hasSuccessor && !planner.isForced)
    throw refused(
      `restarting ${name} would interrupt it, because no standby has caught up. To accept the outage, use --force`,
    );
  const summary = hasSuccessor
    ? `restart ${name} on ${listed(standbys)}, switch over, and restart it on ${primary}`
    : `restart ${name} without a switchover`;
  const facts = { service: name, order: [...standbys, primary] };
  const text = `${name} was restarted.`;
  return {
    action: 'changed',
    differences: [],
    preview: { facts, text: `The command would ${summary}.` },
    work: {
      type: 'procedure',
      claim: claimOf(planner, input),
      report: { verb: 'restarted completely', restored: '. See "systole status"', facts, text, state: 'database' },
    },
  };
}

/** The database must have a primary. */
export function planSettings(planner: Planner, database: Database, request: ServiceRequest): ServicePlan {
  const [{ cib }, { name }] = [planner, database];
  needPrepared(planner, name);
  const { input } = rollOf(planner, database);
  const after = { ...cib, configuration: withChangedService(cib.configuration, request, []) };
  admit(planner, after);
  const changes = changesOf(cib.configuration, after.configuration, name);
  const { settings = {} } = request.definition;
  const trial = { ...input, settings, change: diff(cib, after), ...expecting(planner, request, after.configuration) };
  const facts = { service: name, changed: true, changes };
  const summary =
    `change ${name}:${indented(changes.map(describeDifference))}\n` +
    'The standbys get the settings first. If one needs a restart, the primary switches over once.';
  return {
    action: 'changed',
    differences: changes,
    preview: { facts, text: `The command would ${summary}` },
    announcement: `The command will ${summary}`,
    work: {
      type: 'procedure',
      claim: claimOf(planner, trial),
      report: {
        verb: 'changed',
        restored: '; it has its previous settings',
        facts,
        text: '',
        state: 'database',
        closing: 'All running servers have the settings. Any other node gets them before it starts its server.',
      },
    },
  };
}
