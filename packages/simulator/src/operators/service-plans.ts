/** Plans each `service` command with the production code, as the shell does once it has surveyed the nodes. */
import { type Cib, diff, resourceIdOf, withQuorum } from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import type { DrivenClaim } from '@systole/procedures/driven-record';
import type { Observation } from '@systole/procedures/host';
import { refused } from '@systole/procedures/run';
import { planAddition, whereItRan } from '@systole/services/definition/addition';
import { withNewService } from '@systole/services/definition/apply';
import { planChange, stagesOf, startupOf } from '@systole/services/definition/change-plan';
import { targetOf } from '@systole/services/definition/programs';
import { planRemoval } from '@systole/services/definition/removal';
import { partialRequest } from '@systole/services/definition/request';
import { definitionOf } from '@systole/services/definition/stored';
import { nodesWithData, outsideCopies } from '@systole/services/definition/unit-installation';
import { serviceNamed } from '@systole/services/parts';
import { deployClaim, planRoll } from '@systole/services/steps/begin-deploy';
import { copyStates } from '@systole/services/volume/copies';
import { setupOf } from '@systole/services/volume/plan';
import { releaseOf } from '@systole/services/volume/release';
import { planReplacement, replacedCopy } from '@systole/services/volume/replacement';
import { additionRequest, programOptions, surveyedPrograms } from '../configuration/service-configuration.ts';
import { spareDisk, storageOn, volumePlanFor } from '../configuration/volume-configuration.ts';
import type { ServiceCommand, VolumeCommand } from '../plan/operator-command.ts';
import { commandLineOf, serviceOf } from '../plan/services.ts';
import type { ClusterSettings } from '../plan/settings.ts';
import { volumeIds } from '../plan/volumes.ts';
import { machineName } from '../world/machines/machine-names.ts';

/** What a command knows when it has the turn. */
export interface Findings {
  readonly cluster: ClusterSettings;
  readonly seen: Observation;
  /** The release that `add` or `set` brings. */
  readonly release: string;
  /** Whether the new service's unit is enabled and running on the node. */
  readonly isInUse: (node: string) => boolean;
}

interface Context extends Omit<Findings, 'seen'> {
  readonly name: string;
  readonly cib: Cib;
  readonly status: Observation['status'];
  readonly present: Present;
}

/** The procedure runs on the command's node, unless it names another. */
type Planned = Omit<DrivenClaim, 'node' | 'command'> & { readonly node?: string };

/** `--min-uptime` of a deploy. */
const UPTIME_MS = 1000;

/** @throws SystoleError if the command is refused. */
export function claimOf(command: ServiceCommand | VolumeCommand, { seen, ...findings }: Findings): DrivenClaim {
  const { status, wall } = seen;
  const cib = withQuorum(seen.cib, status.quorate);
  const context = { ...findings, name: serviceOf(command), cib, status, present: { now: wall, timeZone: 'UTC' } };
  return { node: status.node, ...planOf(command, context), command: commandLineOf(command) };
}

function planOf(command: ServiceCommand | VolumeCommand, context: Context): Planned {
  const { name, cib, present, status } = context;
  if (command.type === 'deploy') {
    const request = { name, minUptimeMs: UPTIME_MS };
    return deployClaim(planRoll(cib, present, request), status.node);
  }
  if (command.type === 'volume')
    return command.replaces === undefined ? replication(context) : replacement(context, machineName(command.replaces));
  if (command.verb === 'set') return change(context, command.needs);
  return command.verb === 'add' ? addition(context) : removal(context);
}

const onlineNodes = ({ status }: Context): readonly string[] =>
  status.nodes.filter(({ state }) => state === 'online').map(({ name }) => name);

const activeNodes = ({ name, cib, status }: Context): readonly string[] => {
  const { servers } = serviceNamed(cib.configuration, name);
  return status.resources.flatMap(({ id, nodes }) => (servers.includes(resourceIdOf(id)) ? nodes : []));
};

function addition(context: Context): Planned {
  const { name, cib, status, cluster, release, isInUse } = context;
  const resource = cluster.resources.find(({ id }) => id === name);
  if (resource?.service === undefined) throw refused(`the plan has no service ${name}`);
  const request = additionRequest(cluster, resource, release);
  const { definition } = request;
  const programs = surveyedPrograms(request, onlineNodes(context), isInUse);
  const configuration = withNewService(cib.configuration, request, programs);
  const outside = programs.flatMap(({ program, nodes }) => outsideCopies(targetOf(name, definition, program), nodes));
  if (cluster.volume !== undefined && name === volumeIds.name) {
    const plan = volumePlanFor(definition.units ?? []);
    needDataNodes(context);
    return { kind: 'service-replicate', node: plan.source.node, input: setupOf(cib, configuration, plan, outside) };
  }
  const homes = definition.stateless ? [] : nodesWithData(name, outside, false);
  const input = planAddition(cib, whereItRan(configuration, name, homes, status), name, outside);
  return { kind: 'service-add', input };
}

function change(context: Context, needs: readonly string[] | undefined): Planned {
  const { name, cib, present, release } = context;
  const current = definitionOf(cib.configuration, name);
  const program = programOptions(name, current.units === undefined ? 'command' : 'unit', release);
  const request =
    needs?.length === 0
      ? partialRequest(name, current, {}, [{ key: 'needs' }])
      : partialRequest(name, current, needs === undefined ? program : { needs });
  const programs = surveyedPrograms(request, onlineNodes(context));
  const stages = stagesOf(cib.configuration, request, programs);
  if (diff(cib, { ...cib, configuration: stages.final }).edits.length === 0) throw refused('nothing to change');
  const input = planChange(cib, present, request, programs, stages);
  return { kind: 'service-set', input };
}

function removal({ name, cib, status }: Context): Planned {
  const { configuration } = cib;
  const service = serviceNamed(configuration, name);
  const { volume } = service;
  if (volume === undefined) return { kind: 'service-remove', input: planRemoval(cib, service) };
  const copies = copyStates(configuration, volume, status);
  const release = releaseOf(configuration, { ...service, volume }, copies, { suffix: '.original', isForced: false });
  const node = release.newest?.node ?? status.node;
  return { kind: 'service-remove-volume', node, input: planRemoval(cib, service, release) };
}

/** The shell inspects the disks of both nodes. */
function needDataNodes(context: Context): void {
  const offline = volumePlanFor([]).volume.copies.find(({ node }) => !onlineNodes(context).includes(node));
  if (offline !== undefined) throw refused(`${offline.node} is offline`);
}

function replication(context: Context): Planned {
  const { name, cib } = context;
  const { configuration } = cib;
  const plan = volumePlanFor(definitionOf(configuration, name).units ?? []);
  needDataNodes(context);
  const elsewhere = activeNodes(context).find((node) => node !== plan.source.node);
  if (elsewhere !== undefined)
    throw refused(`${name} is running on ${elsewhere}, but the data is on ${plan.source.node}`);
  const existing = { startup: startupOf(configuration, name), isStarted: true };
  return { kind: 'service-replicate', node: plan.source.node, input: setupOf(cib, configuration, plan, [], existing) };
}

function replacement(context: Context, node: string): Planned {
  const { name, cib, status, release } = context;
  const replaced = replacedCopy(cib.configuration, status, { name, from: node, to: node, device: spareDisk });
  const found = replaced.volume.copies.filter((one) => onlineNodes(context).includes(one.node)).map(storageOn);
  const options = { id: `copy${release}`, suffix: '.original', isRunning: activeNodes(context).length > 0 };
  const { input } = planReplacement(cib, { ...replaced, found, programs: [] }, options);
  return { kind: 'service-replace-copy', node: input.keeper, input };
}
