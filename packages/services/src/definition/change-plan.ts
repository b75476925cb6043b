/** Divides the change of a service into the stages of its procedure, and decides how each is verified. */
import {
  allPrimitives,
  type Cib,
  type Configuration,
  diff,
  isEqual,
  type Json,
  withPurpose,
  resourceIdOf,
  unconditionalValues,
} from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import { programOf } from '@systole/diagnostics/findings/programs';
import { SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { observedRows } from '@systole/pe';
import { stateOf } from '@systole/procedures/services';
import { crashDetectionMs, operationTimeouts, serviceNamed } from '../parts.ts';
import { fitted } from '../recipes/fitted.ts';
import { planRoll } from '../steps/begin-deploy.ts';
import { copiesOf } from '../steps/copies.ts';
import { endpointsOf } from '../steps/reachability.ts';
import type { Startup } from '../steps/health.ts';
import { needManaged, restartOrder } from '../steps/restart-order.ts';
import type { ServiceChange } from '../steps/steps.ts';
import { withChangedService } from './apply.ts';
import { type Difference, differences, differingKeys } from './differences.ts';
import { assign, changeMembers, edited, freeId, putPrimitive } from './draft-edits.ts';
import { refuseIneffectiveOptions } from './ineffective-options.ts';
import { layoutOf } from './layout.ts';
import { type Definition, serviceOptions, withOptions } from './options.ts';
import type { SurveyedProgram } from './preflight.ts';
import { isSameIp, isSameProgram, programsOf, targetOf } from './programs.ts';
import type { ServiceRequest } from './request.ts';
import { definitionOf, type LoadedService, loadService } from './stored.ts';
import { describeOutside, nodesWithData, outsideCopies } from './unit-installation.ts';

/** For probes and the address, in addition to the service's own timeouts. */
const clusterMarginMs = 120_000;
/** A change and its rollback each wait for a stop and for a start. */
const pinFactor = 2;
/** A service that has passed its check needs no long observation. */
const checkedStableMs = 1000;

export function startupOf(configuration: Configuration, name: string): Startup {
  const service = serviceNamed(configuration, name);
  const { startMs, stopMs } = operationTimeouts(configuration, name);
  return {
    name,
    primitives: [...service.servers, ...service.addresses.map(({ id }) => id)],
    ...(service.volume !== undefined && { nodes: service.volume.copies.map(({ node }) => node) }),
    stableMs:
      layoutOf(configuration, service).check === undefined ? crashDetectionMs(configuration, name) : checkedStableMs,
    timeoutMs: startMs + stopMs + clusterMarginMs,
  };
}

/** What the running servers depend on. Their checks and timeouts can change without a restart. */
function runtimeOf(configuration: Configuration, name: string): Json {
  const { servers } = serviceNamed(configuration, name);
  return allPrimitives(configuration.resources)
    .filter(({ id }) => servers.includes(id))
    .map(({ id, agent, parameters }) => [id, { ...agent }, Object.fromEntries(unconditionalValues(parameters))]);
}

interface Stages {
  /** Has the new options, and also what is removed only when they work. */
  readonly interim: Configuration;
  readonly final: Configuration;
}

/** Both stages are `before` itself if nothing changes. */
export function stagesOf(before: Configuration, request: ServiceRequest, programs: readonly SurveyedProgram[]): Stages {
  const stages = editedStages(before, request, programs);
  refuseIneffectiveOptions(request, stages.final);
  return stages;
}

/** The schedule of a timer changes without any option. */
const withTimerSchedule = ({ current, facts: { servers } }: LoadedService): Definition =>
  servers[0]?.timer === undefined ? current : { ...current, schedule: servers[0].timer.schedule };

/** How the options of a service differ. If the resources had the new values already, only the stored definitions do. */
export function changesOf(before: Configuration, after: Configuration, name: string): readonly Difference[] {
  const [old, now] = [loadService(before, serviceNamed(before, name)), loadService(after, serviceNamed(after, name))];
  const changes = differences(withTimerSchedule(old), withTimerSchedule(now));
  return changes.length > 0 ? changes : differences(old.stored, now.stored);
}

function editedStages(before: Configuration, request: ServiceRequest, programs: readonly SurveyedProgram[]): Stages {
  const { name, definition } = request;
  const service = serviceNamed(before, name);
  const { ip = [] } = definition;
  const old = definitionOf(before, name).ip?.filter((one) => !ip.some((kept) => isSameIp(kept, one))) ?? [];
  if (service.isCloned && old.length > 0) {
    const both = { ...definition, ip: [...old, ...ip] };
    const interim = withChangedService(before, { ...request, definition: both }, programs);
    const named = new Set(['ip', 'nic'] as const);
    const rest = { name, definition: withOptions(definitionOf(interim, name), definition, named), named };
    return { interim, final: withChangedService(interim, rest, programs) };
  }
  const final = withChangedService(before, request, programs);
  const { ids } = serviceNamed(final, name);
  const retired = layoutOf(before, service).own.filter(({ id }) => !ids.includes(id));
  if (retired.length === 0 || service.isCloned) return { interim: final, final };
  // A server that is no longer configured would be stopped without its own timeout.
  const interim = edited(final, (draft) => {
    for (const primitive of retired) {
      putPrimitive(draft, primitive);
      assign(draft, primitive.id, 'meta', 'target-role', 'Stopped');
    }
    changeMembers(draft, name, (members) => [...members, ...retired.map(({ id }) => id)]);
  });
  return { interim, final: edited(interim, (draft) => draft.remove(retired.map(({ id }) => id))) };
}

/** @throws SystoleError `refused` if a Compose project with data would move to another directory. */
function needSameVolumes(
  name: string,
  { compose: old, stateless, 'no-data': hasNoData }: Definition,
  { compose }: Definition,
): void {
  if (old === undefined || compose === undefined || old === compose || stateless || hasNoData) return;
  throw new SystoleError(
    'refused',
    `Compose names volumes after the project's directory, so ${name} would start in ${compose} without its data. Install the new files in ${old}, or use --force if both directories use the same volumes`,
  );
}

/** `cib` must say whether the cluster has quorum. @throws SystoleError `refused` if the cluster would not apply the change. */
export function planChange(
  cib: Cib,
  present: Present,
  { name, definition }: ServiceRequest,
  programs: readonly SurveyedProgram[],
  { interim, final }: Stages,
  isForced = false,
): ServiceChange {
  const before = cib.configuration;
  const service = serviceNamed(before, name);
  const state = stateOf(cib, present);
  const rows = observedRows(state).filter(({ id }) => service.ids.includes(resourceIdOf(id)));
  needManaged(state, name, rows);
  const between = (from: Configuration, to: Configuration) =>
    diff({ ...cib, configuration: from }, { ...cib, configuration: to });
  const previous = definitionOf(before, name);
  if (!isForced) needSameVolumes(name, previous, definition);
  const current = programsOf(previous);
  const outside = programs
    .filter(({ program }) => !current.some((one) => isSameProgram(one, program)))
    .flatMap(({ program, nodes }) => outsideCopies(targetOf(name, definition, program), nodes));
  const { units = [] } = definition;
  const guard = service.volume && {
    name: service.volume.name,
    directories: service.volume.directories,
    units,
    nodes: service.volume.copies.map(({ node }) => node).filter((node) => state.nodeByName.get(node)?.isOnline),
  };
  const hasSameUnits = isEqual(units, previous.units ?? []);
  const common = { name, outside, change: between(before, interim), ...(guard && !hasSameUnits && { guard }) };
  const finish = interim === final ? {} : { finish: between(interim, final) };
  const nodes = restartOrder(state, service);
  const isActive = rows.some((row) => row.nodes.length > 0) || (service.servers.length > 0 && nodes.length > 0);
  const keys = differingKeys(previous, definition);
  // The service would be down with or without such a change, so its state is no reason for a rollback.
  const isUntestable =
    keys.length > 0 &&
    keys.every((key) => serviceOptions[key].isFailoverOnly) &&
    !copiesOf(state, service).some(({ isServing, isAvailable }) => isServing && isAvailable);
  if (!isActive || isUntestable || rows.some(({ flags }) => flags.includes('disabled')))
    return { ...common, ...finish };

  const [old, wanted] = [endpointsOf(before, name), endpointsOf(final, name)];
  // The check may move to a private port.
  const endpoints = { ...wanted, ports: [...new Set([...wanted.ports, ...old.ports])] };
  const running = {
    before: { ...startupOf(before, name), endpoints: old },
    after: { ...startupOf(final, name), endpoints },
  };
  if (definition.stateless && service.isCloned && !isEqual(runtimeOf(before, name), runtimeOf(final, name))) {
    const { startMs, stopMs } = operationTimeouts(final, name);
    const plan = planRoll(cib, present, { name });
    const roll = { ...plan, endpoints, timeoutMs: plan.timeoutMs + startMs + stopMs };
    const primitives = serviceNamed(final, name).addresses.map(({ id }) => id);
    return { ...common, ...finish, running: { ...running, after: { ...running.after, primitives }, roll } };
  }
  if (service.isCloned) return { ...common, ...finish, running };
  const primitives = layoutOf(interim, serviceNamed(interim, name))
    .own.filter((one) => programOf(one) !== undefined && !current.some((old) => isSameProgram(programOf(one), old)))
    .map(({ id }) => id);
  const stopped = edited(interim, (draft) => {
    for (const id of primitives) assign(draft, id, 'meta', 'target-role', 'Stopped');
  });
  const stop = primitives.length === 0 ? {} : { stop: { primitives, change: between(interim, stopped) } };
  const [home] = rows.flatMap((row) => row.nodes);
  nodesWithData(name, outside, isForced, home);
  // A service that runs with another one goes where that is.
  if (home === undefined || definition.with !== undefined) return { ...common, ...finish, ...stop, running };
  const constraint = freeId(new Draft(before), `${name}-stays-on-${home}`);
  const until = new Date(present.now + pinFactor * (running.before.timeoutMs + running.after.timeoutMs)).toISOString();
  const ban = `location ${constraint} ${name} rule -inf: #uname ne ${home} and date lt ${until.replace(/\.\d+Z$/, 'Z')}`;
  const banned = fitted(before, name, ban);
  const constraints = banned.constraints.map((one) => (one.id === constraint ? withPurpose(one, 'pin') : one));
  const pin = { node: home, constraint, change: between(before, { ...banned, constraints }) };
  return { ...common, ...finish, ...stop, pin, running };
}

/** What the change does besides editing the configuration, as lines to append to its summary. */
export function describeEffects({
  name,
  outside,
  running,
}: Pick<ServiceChange, 'name' | 'outside' | 'running'>): string {
  const { disable, stop } = describeOutside(outside);
  // A rolling restart stops a running unit only together with its instance.
  const steps = running === undefined || running.roll !== undefined ? disable : [...disable, ...stop];
  const also = steps.map((step) => `\nIt will also ${step}.`).join('');
  if (running === undefined)
    return `${also}\n${name} is not running, so the change is not tested before its next start.`;
  return running.roll === undefined
    ? also
    : `${also}\nIt restarts ${name} on ${running.roll.nodes.join(', then on ')}.`;
}
