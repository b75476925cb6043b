/**
 * Finds the ways in which systemd could start a second copy of a resource, hide its failure, or delay its stop.
 * `verify`, `resilience`, `cluster health`, `node reboot` and the recipes all use this one answer.
 */
import type { NodeRow, UnitHazard } from '@systole/api';
import { plainIds, type ResourceNames } from '@systole/cib';
import { sh } from '@systole/kernel';
import { hostsSessions } from '@systole/ra/unit-processes';
import type { UnitService } from './service-units.ts';
import { type Units, withParts, withTriggered } from './unit-facts.ts';

/** The units that the start guard of `unit` covers. A triggered unit that is a resource itself has its own guard. */
export function guardedWith(unit: string, services: readonly UnitService[], units: Units): readonly string[] {
  const own = withParts(unit, units);
  const isOwn = (name: string): boolean => own.includes(name) || services.every((other) => other.unit !== name);
  return withTriggered(unit, units).filter((name) => units.has(name) && isOwn(name));
}

/** `canGuard`: `guardDirectory` exists. */
export const unitHazards = (services: readonly UnitService[], units: Units, canGuard: boolean): readonly UnitHazard[] =>
  services
    .filter(({ isManaged }) => isManaged)
    .flatMap((service) => {
      const isGuarded = canGuard && service.preventsExternalStart && service.unit !== undefined;
      const found = [...(isGuarded ? [] : otherStarters(service, services, units)), ...settingHazards(service, units)];
      return found.map((one) => ({ ...one, resource: service.id }));
    });

type Found = Omit<UnitHazard, 'resource'>;

/** What else could start this service? A cloned unit may run on every node, but not next to the server of an OCF agent. */
function otherStarters(service: UnitService, services: readonly UnitService[], units: Units): readonly Found[] {
  if (!service.isSingle && service.unit !== undefined) return [];
  const managed = new Set(services.map(({ unit }) => unit));
  // A unit that does work of its own, such as nfs-server, may share parts with other services.
  const onlyLaunches = (unit: string): boolean => units.get(unit)?.program?.endsWith('/true') !== false;
  const own = service.units
    .flatMap((unit) => (onlyLaunches(unit) ? withParts(unit, units) : [unit]))
    .filter((unit) => units.get(unit)?.isLoaded);
  const found = own.flatMap((unit): readonly Found[] => {
    const starter = bootStarter(unit, units);
    const triggers = (units.get(unit)?.triggeredBy ?? []).filter((trigger) => {
      const { isActive = false, fileState } = units.get(trigger) ?? {};
      // A socket that the service requires is also active while the service runs.
      const isOwn = managed.has(trigger) || units.get(unit)?.parts.includes(trigger) === true;
      return fileState === 'enabled' || bootStarter(trigger, units) !== undefined || (isActive && !isOwn);
    });
    return [
      ...(starter === undefined ? [] : [{ kind: 'boot', unit, detail: starter } as const]),
      ...triggers.map((detail) => ({ kind: 'trigger', unit, detail }) as const),
    ];
  });
  // One fix is reported once, however many parts it concerns.
  return found.filter((one, index) => found.findIndex(({ detail }) => detail === one.detail) === index);
}

/** The unit that makes the boot start `unit`: the nearest enabled one on the way to the boot target, or else the nearest. */
function bootStarter(unit: string, units: Units): string | undefined {
  const paths = new Map<string, readonly string[]>([[unit, [unit]]]);
  for (const [name, path] of paths) {
    const facts = units.get(name);
    // The target's list of wanted units is outdated until systemd has reloaded.
    if (
      facts?.isBootTarget === true ||
      (name === unit && facts?.fileState === 'enabled' && facts.pulledInBy.length === 0)
    )
      return path.find((one) => isEnabledAtBoot(one, units)) ?? path[1] ?? unit;
    for (const next of facts?.pulledInBy ?? []) if (!paths.has(next)) paths.set(next, [...path, next]);
  }
  return undefined;
}

/** A part is often enabled only for its launcher. */
function isEnabledAtBoot(name: string, units: Units): boolean {
  const { fileState, pulledInBy = [] } = units.get(name) ?? {};
  return fileState === 'enabled' && !pulledInBy.every((other) => units.get(other)?.parts.includes(name));
}

const systemdDefaultTimeoutMs = 90_000;
/** Databases ask for a very long timeout so that they are never killed. That is no estimate of how long they take. */
const neverKillMs = 900_000;
const generousStopMs = 120_000;

/** The kinds that explain how the cluster treats a unit, and need no fix. */
export const isInformational = ({ kind }: UnitHazard): boolean => kind === 'workers' || kind === 'sessions';

function settingHazards(
  { unit, healthCheck, stopTimeoutMs, isSingle, isJob }: UnitService,
  units: Units,
): readonly Found[] {
  if (unit === undefined || isJob) return [];
  const own = withParts(unit, units).flatMap((name) => {
    const facts = units.get(name);
    return facts?.isLoaded === true ? [{ name, ...facts }] : [];
  });
  const found: Found[] = [];
  if (own.length > 0 && own.every(({ isLauncher }) => isLauncher) && healthCheck === undefined)
    found.push({ kind: 'unwatched', unit });
  for (const { name, isActive, restart, stopTimeout } of own) {
    if (isActive && !['', 'no', 'on-success'].includes(restart))
      found.push({ kind: 'restart', unit: name, detail: restart });
    const unitMs = timeSpanMs(stopTimeout);
    // `verify` compares the stop timeout with systemd's default anyway.
    const isTelling = unitMs !== systemdDefaultTimeoutMs && (unitMs < neverKillMs || stopTimeoutMs < generousStopMs);
    if (isTelling && unitMs > stopTimeoutMs) found.push({ kind: 'stopTimeout', unit: name, detail: stopTimeout });
  }
  for (const { name, program = '', killMode, runsContainer, isPersistent, fileState } of own) {
    if (isPersistent && isSingle) found.push({ kind: 'persistent', unit: name });
    // The unit that systemd generates for an init script always has KillMode=process.
    if (!name.endsWith('.service') || !['process', 'none'].includes(killMode) || fileState === 'generated') continue;
    const keepsAll = runsContainer || hostsSessions(name, program);
    found.push({ kind: keepsAll ? 'sessions' : 'workers', unit: name, detail: killMode });
  }
  return found;
}

const spanUnitsMs: Readonly<Record<string, number>> = { us: 0, ms: 1, s: 1000, min: 60_000, h: 3_600_000 };

/** Reads a duration as systemd prints it. */
export const timeSpanMs = (text: string): number =>
  text === 'infinity'
    ? Infinity
    : [...text.matchAll(/([\d.]+)([a-z]+)/g)].reduce(
        (sum, [, count, name = '']) => sum + Number(count) * (spanUnitsMs[name] ?? Infinity),
        0,
      );

export const preventionAdvice = (resource: string): string =>
  `to prevent such starts: ${sh`systole resource meta ${resource} set prevent-external-start true`}`;

export interface DescribedHazard extends UnitHazard {
  readonly text: string;
  readonly advice: string;
}

/** Describes each hazard once, with the nodes that have it. */
export function describeHazards(
  nodes: readonly Pick<NodeRow, 'name' | 'unitHazards'>[],
  names = plainIds,
): readonly DescribedHazard[] {
  const all = nodes.flatMap(({ name, unitHazards: hazards = [] }) => hazards.map((hazard) => ({ name, hazard })));
  const groups = Map.groupBy(all, ({ hazard: { kind, resource, unit, detail } }) =>
    [kind, resource, unit, detail].join(),
  );
  return [...groups.values()].flatMap((rows) =>
    rows.slice(0, 1).flatMap(({ hazard }) => {
      const words = wordsFor(hazard, rows.map(({ name }) => name).join(', '), names);
      return words === undefined ? [] : [{ ...hazard, ...words }];
    }),
  );
}

/** Undefined for a kind that a later release has added. */
function wordsFor(
  { kind, resource, unit, detail = '' }: UnitHazard,
  nodes: string,
  names: ResourceNames,
): Pick<DescribedHazard, 'text' | 'advice'> | undefined {
  const name = names.of(resource);
  const service = names.partOf(resource)?.service;
  switch (kind) {
    case 'boot':
      return {
        text: `${detail === unit ? `${unit} is enabled` : `${detail} starts ${unit}`} at boot on ${nodes}, so a reboot would start a second copy of ${name}`,
        advice: `on ${nodes}, run: ${sh`systemctl disable ${detail}`}`,
      };
    case 'trigger':
      return {
        text: `${detail} can start ${unit} on ${nodes} at any time, which would be a second copy of ${name}`,
        advice: `on ${nodes}, run: ${sh`systemctl disable --now ${detail}`}`,
      };
    case 'restart':
      return {
        text: `${unit} runs with Restart=${detail} on ${nodes}, so systemd may hide crashes of ${name} from the cluster`,
        advice: `remove Restart= from the unit (${sh`systemctl cat ${unit}`}), or let the cluster start it: ${service === undefined ? sh`systole resource restart ${resource}` : sh`systole service restart ${service}`}`,
      };
    case 'unwatched':
      return {
        text: `${unit} has no process to watch on ${nodes} ("active (exited)"), so a failure of ${name} would not be noticed`,
        advice: `manage the unit that runs the server instead, or add a health check: ${service === undefined ? sh`systole resource meta ${resource} set health-check URL` : sh`systole service set ${service} --check URL`}`,
      };
    case 'stopTimeout':
      return {
        text: `${unit} has TimeoutStopSec=${detail} on ${nodes}, but the stop timeout of ${name} is shorter, so a slow shutdown would be killed`,
        advice: `lower TimeoutStopSec, or raise the timeout of its stop operation, for example: ${service === undefined ? sh`systole configure edit ${resource}` : sh`systole service set ${service} --stop-timeout 10min`}`,
      };
    case 'persistent':
      return {
        text: `${unit} has Persistent=true on ${nodes}, and each node records its own last run, so the job runs again after every move`,
        advice: `let the cluster run its schedule (${sh`systole service set ${service ?? resource} --unit ${unit}`}), or set Persistent=false (${sh`systemctl edit ${unit}`})`,
      };
    case 'workers':
      return {
        text: `${unit} has KillMode=${detail} on ${nodes}. When ${name} stops, the cluster terminates its main process and workers, but not processes that detached into their own session after the start and listen on no port`,
        advice: `if those must stop too, set KillMode=mixed (${sh`systemctl edit ${unit}`})`,
      };
    case 'sessions':
      return {
        text: `${unit} has KillMode=${detail} on ${nodes}. When ${name} stops, the cluster terminates only its main process; sessions, jobs and containers keep running on that node`,
        advice: `if those must stop too, set KillMode=mixed (${sh`systemctl edit ${unit}`})`,
      };
    case 'stray':
      return {
        text: `the health check of ${name} passes on ${nodes}, where it is stopped, so a second copy may be running there`,
        advice: `on ${nodes}, stop whatever responds, such as a container with a restart policy (docker ps); the cluster stops such a copy itself if ${name} has prevent-external-start=true`,
      };
    default:
      return undefined;
  }
}
