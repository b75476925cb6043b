/** Plans `service backup` and `service restore --replace`, and checks a definition that turns backups on. */
import {
  attributesOn,
  type Configuration,
  copyRecordOf,
  dataNodeOf,
  factByNode,
  lastPrimaryOf,
  nodeFacts,
  prerequisitesOf,
  type ServiceParts,
  servicesOfConfiguration,
  unconditionalValues,
} from '@systole/cib';
import { keptPathsIn } from '@systole/diagnostics/findings/kept-data';
import { defined, indented, listed, sh } from '@systole/kernel';
import type { BackupTarget } from '@systole/procedures/backup-task';
import { refused } from '@systole/procedures/run';
import { keptDataSetsMax } from '@systole/ra/replication/rejoin';
import { describeDuty, runningNode, targetNamed } from '../backups/request.ts';
import { heldServices, sourceOf } from '../backups/targets.ts';
import { describeTime, timeId } from '../backups/times.ts';
import { nodesOf } from '../definition/database-layout.ts';
import type { Definition } from '../definition/options.ts';
import { definitionOf } from '../definition/stored.ts';
import { serviceNamed } from '../parts.ts';
import { membersOf, preparationBefore, preparedDatabases } from '../preparation.ts';
import type { RestoredService, ServiceRestore } from '../steps/restore.ts';
import type { BackupCommand, RestoreCommand } from './command.ts';
import { needManagedOn } from './database-standbys.ts';
import type { ServicePlan } from './plan.ts';
import { needQuorum, type Planner } from './planner.ts';

/** @throws SystoleError `refused` if the backups of this definition could not be taken. */
export function needBackupsPossible({ cib, isUpgraded }: Planner, wanted: Definition, current: Definition = {}): void {
  if (wanted.backup === undefined) return;
  const hasData = wanted.data !== undefined || wanted.database !== undefined;
  if (
    !hasData &&
    (wanted['backup-path'] === undefined || (wanted['local-data'] ?? wanted['shared-data']) === undefined)
  )
    throw refused('--backup requires a database, --data, or --backup-path with --local-data or --shared-data', {
      option: 'backup-path',
    });
  if (current.backup !== undefined) return;
  // Only for feature set 16, whose nodes would take no backups after a failover.
  if (!isUpgraded)
    throw refused('the members run different releases of Systole; finish the upgrade before you use --backup');
  if (factByNode(cib, nodeFacts.backupKey).size === 0)
    throw refused(
      'the cluster has no backup key yet. Create it with "systole backup-key FILE", and keep that file outside the cluster',
      { option: 'backup' },
    );
}

export function planBackup({ cib }: Planner, { name, isTest }: BackupCommand): ServicePlan {
  const duty = isTest === true ? 'test' : 'backup';
  runningNode(cib, name);
  return {
    action: 'unchanged',
    differences: [],
    preview: { facts: { service: name, isDryRun: true }, text: `The ${describeDuty(duty, name)} would begin now.` },
    work: { type: 'backup', duty },
  };
}

const isStopped = ({ resources }: Configuration, name: string): boolean =>
  unconditionalValues(resources.find(({ id }) => id === name)?.meta ?? [])
    .get('target-role')
    ?.toLowerCase() === 'stopped';

const restoredService = ({ name, servers, addresses }: ServiceParts): RestoredService => ({
  name,
  primitives: [...servers, ...addresses.map(({ id }) => id)],
});

/** The node on which the service will find its data. */
function nodeFor(
  { cib, status }: Planner,
  target: BackupTarget,
  { name, volume, ids }: ServiceParts,
  nodes: readonly string[],
): string {
  const online = status.nodes.flatMap((one) => (one.state === 'online' ? one.name : []));
  const home = dataNodeOf(cib.configuration, name);
  const preferred = [sourceOf(cib, target), lastPrimaryOf(copyRecordOf(cib, target.resource))];
  const mounted = status.resources.flatMap(({ id, role, nodes: on }) =>
    role === 'Promoted' && ids.includes(id) ? on : [],
  );
  if (volume !== undefined && mounted.length === 0)
    throw refused(`the volume of ${name} is not mounted on any node; see "systole status"`);
  const anywhere = target.kind === 'files' ? online : nodes;
  const candidates = volume === undefined ? (home === undefined ? anywhere : [home]) : mounted;
  const node = [...preferred, ...candidates].find((one = '') => candidates.includes(one) && online.includes(one));
  if (node !== undefined) return node;
  const advice =
    home === undefined ? '' : `; to use another node, run: ${sh`systole service abandon-data ${name}`} NODE`;
  throw refused(`${name} can be restored only on ${listed(candidates)}, and no such node is online${advice}`);
}

/** Each standby keeps its replaced data too, and does not replicate unless it can. @throws SystoleError `refused` */
function needPlaceForKeptData(
  { cib }: Planner,
  { service, kind, resource }: BackupTarget,
  standbys: readonly string[],
): void {
  const lines = (kind === 'postgresql' ? [] : standbys).flatMap((node) => {
    // The names of the other kept data have no time, or a suffix after it.
    const sets = keptPathsIn(attributesOn(cib, node).get(`${resource}-kept`)).filter((path) => path.endsWith('Z'));
    const oldest = sets.slice(0, Math.max(0, sets.length - keptDataSetsMax + 1));
    return oldest.length === 0 ? [] : `on ${node}: rm -r ${oldest.map((path) => sh`${path}`).join(' ')}`;
  });
  if (lines.length > 0)
    throw refused(
      `a standby of ${service} keeps at most ${keptDataSetsMax} replaced data sets, and could not replicate after this restore. Move or delete the oldest, and repeat the command:${indented(lines)}`,
    );
}

export function planReplacement(planner: Planner, { name, at, isConfirmed }: RestoreCommand): ServicePlan {
  const { cib, present, commandLine, isForced, isDryRun, mayAsk } = planner;
  const { configuration } = cib;
  const [target, service] = [targetNamed(cib, name), serviceNamed(configuration, name)];
  needQuorum(planner, '"service restore --replace"');
  // Only for feature set 16, whose nodes do not know the steps.
  if (!planner.isUpgraded) throw refused('the members run different releases of Systole; finish the upgrade first');
  const nodes = target.kind === 'files' ? [] : nodesOf(definitionOf(configuration, name));
  const node = nodeFor(planner, target, service, nodes);
  needManagedOn(planner, name, [node], { mayBeStopped: true });
  const standbys = nodes.filter((one) => one !== node);
  needPlaceForKeptData(planner, target, standbys);
  const database = preparedDatabases(configuration).find((one) => one.service === name);
  const isServerStopped = membersOf(cib, target.resource).find((one) => one.node === node)?.role === undefined;
  const dependents = servicesOfConfiguration(configuration).filter((one) => {
    const needed = prerequisitesOf(configuration, one.name).map((other) => other.name);
    return (
      needed.includes(name) && ![one.name, ...needed].some((other) => other !== name && isStopped(configuration, other))
    );
  });
  const id = timeId(present.now);
  const input: ServiceRestore = {
    restoration: { target, id, ...defined({ at }) },
    node,
    ...defined({
      preparation: database && isServerStopped ? preparationBefore(cib, node, database, 'start') : undefined,
    }),
    standbys,
    addresses: service.addresses.map((one) => one.id),
    service: restoredService(service),
    wasStopped: isStopped(configuration, name),
    dependents: dependents.map(restoredService),
  };
  const hasLog = target.kind === 'postgresql' || target.kind === 'mariadb';
  const state =
    at === undefined
      ? 'its latest backup'
      : `${hasLog ? 'its state at' : 'its last backup before'} ${describeTime(at / 1000, present.timeZone)} (${present.timeZone})`;
  const restarted = listed([name, ...dependents.map((one) => one.name)]);
  const summary = `replace the data of ${name} with ${state}, and restart ${restarted}. Later changes remain only in the present data, which is kept on ${node}.`;
  if (!isForced && !isDryRun && !mayAsk && isConfirmed !== true)
    throw refused(`The command would ${summary}\nTo confirm that without a terminal, use --force.`);
  const facts = { service: name, node, ...defined({ at: at && new Date(at).toISOString() }) };
  const closing = `The replaced data is on ${node}, in a directory whose name ends with ${id}. Delete it when you no longer need it.`;
  // In a disaster recovery, the other services must not wait for a copy.
  const awaited = heldServices(configuration).includes(name)
    ? []
    : standbys.filter((one) =>
        membersOf(cib, target.resource).some((member) => member.node === one && member.role !== undefined),
      );
  return {
    action: 'changed',
    differences: [],
    preview: { facts, text: `The command would ${summary}` },
    ...(mayAsk
      ? { confirmations: [`The command will ${summary} Continue?`] }
      : { announcement: `The command will ${summary}` }),
    work: {
      type: 'procedure',
      claim: { kind: 'service-restore', node, command: commandLine, input },
      report: {
        verb: 'restored',
        restored: ', and its data is unchanged',
        facts: { ...facts, done: true },
        text: '',
        standbys: { nodes: awaited },
        closing:
          standbys.length === 0
            ? closing
            : `${closing}\nThe standbys may keep their replaced data too; "systole status" shows it, and their progress.`,
      },
    },
  };
}
