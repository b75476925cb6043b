/** Inspects how a unit, command or Compose project that is about to become a service is installed on this machine. */
import { createSocket } from 'node:dgram';
import { existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { isIPv6 } from 'node:net';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Installation, ServiceSurveyRequest } from '@systole/api';
import { withParts, withTriggered } from '@systole/diagnostics/findings/unit-facts';
import { timeSpanMs } from '@systole/diagnostics/findings/unit-hazards';
import { defined, ignoreCodes, sh } from '@systole/kernel';
import { separateStorageOf } from '@systole/linux/system/separate-storage';
import { subnetContains } from '@systole/services/definition/subnet';
import { type Launch, launchOfCommand, launchOfUnit } from '../rehearsal/launch.ts';
import { describeObstacle, rehearse } from '../rehearsal/rehearse.ts';
import { type Interface, listOf } from '../system/network-state.ts';
import { runFile } from '../system/run-file.ts';
import { inspectionMs, systemctlOutput } from '../system/systemctl.ts';
import { schedulesIn } from '../units/timer-runs.ts';
import { isLinked } from '../units/unit-links.ts';
import { queryUnits } from '../units/units.ts';
import { digestConfiguration, usualConfiguration } from './configuration-files.ts';
import { environmentFileProblems } from './environment-file.ts';
import {
  likelyState,
  localState,
  mayBeState,
  processesOfSession,
  processesOfUnits,
  type StateClues,
} from './local-state.ts';
import { configurationOfPackage, packageOfUnit } from './package-files.ts';
import { withProcessClues } from './process-clues.ts';

/** How long a neighbour may take to respond. The kernel repeats its request after a second. */
const neighbourMs = 1200;
/** Timeout for the Compose agent's survey. It runs Compose and the engine many times, which is slow on a busy node. */
export const composeSurveyMs = 60_000;

type Software = Omit<Installation, 'networks' | 'addressOwner'>;

/** Runs an action of the Compose agent, and returns its output. @throws Error with the agent's reason. */
type ComposeAgent = (action: string) => Promise<string>;

export async function installation(
  request: ServiceSurveyRequest,
  compose: ComposeAgent,
  agentState = '/run/resource-agents',
): Promise<Installation> {
  const { unit, command, address } = request;
  const networks = (await listOf<Interface>('address')).flatMap(({ ifname: nic, addr_info: all }) =>
    all.map(({ local, prefixlen: prefix }) => ({ nic, address: local, prefix })),
  );
  const software = (): Promise<Software> => {
    if (unit !== undefined) return installedUnit(unit, request.isJob === true);
    return command === undefined ? installedProject(compose) : installedCommand(command, request, agentState);
  };
  const [found, addressOwner] = await Promise.all([software(), address && ownerOf(address, networks)]);
  return { ...found, networks, ...defined({ addressOwner }) };
}

const nothing: Software = {
  problems: [],
  warnings: [],
  isRunning: false,
  isSetUp: false,
  namedFiles: [],
  configuration: {},
  configurationFiles: {},
};

/** The unit, its parts, and the service that a timer, socket or path starts. */
export async function unitsOfService(unit: string, timeoutMs: number): Promise<readonly string[]> {
  const units = await queryUnits([unit], timeoutMs);
  return [...withParts(unit, units), ...(units.get(unit)?.triggers ?? [])];
}

const unitProperties =
  'Id,Persistent,Unit,TimersCalendar,TimersMonotonic,OnClockChange,OnTimezoneChange,OnSuccess,' +
  'ActiveState,UnitFileState,Type,RemainAfterExit,TriggeredBy,' +
  'WorkingDirectory,FragmentPath,TimeoutStartUSec,TimeoutStopUSec,StateDirectory,ReadWritePaths';

interface ShownUnit {
  readonly name: string;
  readonly launch: Launch;
  readonly text: string;
  readonly value: (key: string) => string | undefined;
}

/** The units of a service, its own first. Empty if systemd cannot describe it. */
async function showUnits(unit: string): Promise<readonly ShownUnit[]> {
  const units = await queryUnits([unit], inspectionMs);
  const shown = withTriggered(unit, units).map(async (name): Promise<readonly ShownUnit[]> => {
    const launch = launchOfUnit(name, units);
    if (launch === undefined) return [];
    const text = await systemctlOutput(inspectionMs, 'show', `--property=${unitProperties}`, '--', name);
    return [{ name, launch, text, value: (key) => new RegExp(`^${key}=(.+)$`, 'm').exec(text)?.[1] }];
  });
  return (await Promise.all(shown)).flat();
}

/** A timer that is in use would add runs on every node. */
async function timerProblems(triggers = ''): Promise<readonly string[]> {
  const problems = triggers
    .split(' ')
    .filter((name) => name.endsWith('.timer'))
    .map(async (timer) => {
      const text = await systemctlOutput(inspectionMs, 'show', '--property=ActiveState,UnitFileState', '--', timer);
      return /=(?:active|enabled)$/m.test(text)
        ? [`${timer} also starts it; run: ${sh`systemctl disable --now ${timer}`}`]
        : [];
    });
  return (await Promise.all(problems)).flat();
}

async function installedUnit(unit: string, isJob: boolean): Promise<Software> {
  if (!existsSync('/run/systemd/system')) return { ...nothing, problems: ['systemd is not running; use --command'] };
  const [own, ...others] = await showUnits(unit);
  if (own?.value('Id') === undefined) return { ...nothing, problems: [`systemd cannot describe ${unit}`] };
  const all = [own, ...others];
  const rehearsed = await rehearsalOf(all.map(({ launch }) => launch));
  const timer = own.value('TriggeredBy') ?? unit.replace(/service$/, 'timer');
  const runsOnce = own.value('Type') === 'oneshot' && own.value('RemainAfterExit') !== 'yes';
  const advice = `add --schedule, or add its timer instead, with --unit ${timer}`;
  const asService = runsOnce ? [`${unit} runs once and exits; ${advice}`] : [];
  const unsuitable = isJob ? await timerProblems(own.value('TriggeredBy')) : asService;
  // A timer's start and stop do not wait for its service.
  const timed = unit.endsWith('.timer') ? [own] : all;
  const longest = (key: string): number | undefined => {
    const spans = timed.flatMap(({ value }) => value(key) ?? []).map(timeSpanMs);
    return spans.length > 0 && spans.every(Number.isFinite) ? Math.max(...spans) : undefined;
  };
  const baseName = unit.replace(/(?:@.*)?\.\w+$/, '');
  const packaged = await packageOfUnit(own.value('FragmentPath') ?? unit);
  const paths = [
    ...all.flatMap(({ value, launch }) => [value('FragmentPath') ?? '', ...launch.environmentFiles]),
    ...(packaged === undefined ? [] : configurationOfPackage(packaged, baseName)),
  ];
  const persistentTimers = all
    .filter(({ value }) => value('Persistent') === 'yes')
    .map(({ name, value, text }) => ({ timer: name, service: value('Unit') ?? '', schedules: schedulesIn(text) }));
  const pids = await processesOfUnits(all.map(({ name }) => name));
  const state = await withProcessClues({ ...cluesOfUnits(all), pids });
  return {
    ...nothing,
    ...(await localState(state, mayBeState)),
    ...rehearsed,
    problems: [...rehearsed.problems, ...unsuitable],
    ...(persistentTimers.length > 0 && { persistentTimers }),
    ...defined({ calendarTimer: calendarTimerOf(own, others) }),
    unitId: own.value('Id') ?? unit,
    ...((await isLinked(own.value('Id') ?? unit)) && { isLinked: true }),
    isRunning: timed.some(({ value }) => /^(?:active|activating|reloading)$/.test(value('ActiveState') ?? '')),
    isSetUp: own.value('UnitFileState') === 'enabled',
    ...defined({ startTimeoutMs: longest('TimeoutStartUSec'), stopTimeoutMs: longest('TimeoutStopUSec') }),
    ...(await filesOf(
      baseName,
      all.map(({ launch }) => launch),
      paths,
    )),
  };
}

/** A job has no other triggers, and does not wait for the units that follow its service. */
function calendarTimerOf({ text, value }: ShownUnit, others: readonly ShownUnit[]): Installation['calendarTimer'] {
  const [schedules, service] = [schedulesIn(text), others.find(({ name }) => name === value('Unit'))];
  const hasOtherTriggers = /^(?:TimersMonotonic=.|On(?:Clock|Timezone)Change=yes)/m.test(text);
  if (schedules.length === 0 || hasOtherTriggers || service?.name.endsWith('.service') !== true) return undefined;
  if (service.value('OnSuccess') !== undefined) return undefined;
  return { service: service.name, schedule: schedules.toSorted().join('; ') };
}

function cluesOfUnits(all: readonly ShownUnit[]): Omit<StateClues, 'pids'> {
  const words = (key: string): readonly string[] => all.flatMap(({ value }) => value(key)?.split(' ') ?? []);
  return {
    declared: [
      ...words('StateDirectory').map((name) => `/var/lib/${name.replace(/:.*/, '')}`),
      ...words('ReadWritePaths')
        .map((path) => path.replace(/^[-+]+/, ''))
        .filter((path) => separateStorageOf(path) !== undefined || existsSync(path)),
    ],
    likely: all.flatMap(({ name, launch }) => likelyState(name.replace(/(?:@.*)?\.\w+$/, ''), launch.user)),
    searched: words('WorkingDirectory').filter((path) => path.startsWith('/')),
  };
}

/** Where the units of a service may keep state, and their names. */
export async function stateCluesOf(unit: string): Promise<Omit<StateClues, 'pids'> & { units: readonly string[] }> {
  const all = await showUnits(unit);
  return { ...cluesOfUnits(all), units: all.length === 0 ? [unit] : all.map(({ name }) => name) };
}

async function installedCommand(command: string, request: ServiceSurveyRequest, agentState: string): Promise<Software> {
  const { name, user, directory, environment, environmentFile } = request;
  const launch = launchOfCommand({ command, user, directory, environment, environmentFile });
  const rehearsed = await rehearsalOf([launch]);
  const pids = await processesOfSession(`${agentState}/command-${name}-server/pid`);
  const state = await localState(
    await withProcessClues({
      declared: [],
      likely: likelyState(name, user),
      searched: directory === undefined ? [] : [directory],
      pids,
    }),
    mayBeState,
  );
  return {
    ...nothing,
    ...rehearsed,
    problems: [...rehearsed.problems, ...(await environmentFileProblems(environmentFile))],
    ...state,
    ...(await filesOf(name, [launch], launch.environmentFiles)),
  };
}

/** Images also declare volumes for caches and sockets, so an anonymous volume counts by its mount point and its content. */
export const volumesInSurvey = (report: string): Readonly<Record<'named' | 'anonymous', readonly string[]>> => ({
  named: [...report.matchAll(/^volume (.+)$/gm)].map(([, path = '']) => path),
  anonymous: [...report.matchAll(/^anonymous-volume (.+)\t(.+)$/gm)].flatMap(([, path = '', target = '']) =>
    mayBeState(target) ? path : [],
  ),
});

async function installedProject(compose: ComposeAgent): Promise<Software> {
  try {
    const report = await compose('survey');
    const images = [...report.matchAll(/^missing-image (\S+)$/gm)].map(([, image]) => image);
    const { named: declared, anonymous: likely } = volumesInSurvey(report);
    return {
      ...nothing,
      ...(await localState({ declared, likely, pids: [] }, mayBeState)),
      warnings: images.map((image) => `the image ${image} is missing, so a failover would have to pull or build it`),
      isRunning: /^running$/m.test(report),
      isSetUp: /^created$/m.test(report),
    };
  } catch (error) {
    return { ...nothing, problems: [(error as Error).message] };
  }
}

/** Whether a program exits with 0. @throws if it cannot run. */
const succeeds = (program: string, ...args: readonly string[]): Promise<boolean> =>
  runFile(program, args, { timeout: inspectionMs }).then(
    () => true,
    (error: { readonly code?: unknown }) => (typeof error.code === 'number' ? false : Promise.reject(error)),
  );

const statOf = (path: string) => stat(path).catch(ignoreCodes('ENOENT', 'ENOTDIR', 'ENAMETOOLONG', 'ELOOP'));

async function rehearsalOf(launches: readonly Launch[]): Promise<Pick<Software, 'problems' | 'missingPaths'>> {
  const rehearsals = await Promise.all(launches.map((launch) => rehearse(launch, inspectionMs)));
  const obstacles = rehearsals.flatMap((one) => one.obstacles);
  const paths = obstacles.flatMap((one) => ('path' in one ? [[describeObstacle(one), one.path] as const] : []));
  return {
    problems: obstacles.map(describeObstacle),
    ...(paths.length > 0 && { missingPaths: Object.fromEntries(paths) }),
  };
}

/** A service creates such files itself, so they exist only where it has run. */
const generated = /^\/(?:run|tmp|dev|proc|sys|var\/(?:run|tmp|lib|log|cache|spool))\/|\.(?:log|pid|db|sqlite3?)$/;

async function filesOf(
  name: string,
  all: readonly Launch[],
  known: readonly string[],
): Promise<Pick<Software, 'namedFiles' | 'configuration' | 'configurationFiles'>> {
  const named = all.flatMap(({ args, directory = '/' }) =>
    args.map((arg) => resolve(directory, arg.replace(/^-[\w-]+=/, ''))).filter((path) => !generated.test(path)),
  );
  const namedFiles: string[] = [];
  for (const path of named) if ((await statOf(path))?.isFile() === true) namedFiles.push(path);
  return { namedFiles, ...(await digestConfiguration(name, [...known, ...namedFiles, ...usualConfiguration(name)])) };
}

/** A datagram makes the kernel resolve the address, which works for both families and through any firewall. */
async function ownerOf(address: string, networks: Installation['networks']): Promise<string | undefined> {
  if (!networks.some((one) => subnetContains(`${one.address}/${one.prefix}`, address))) return undefined;
  await succeeds('ip', 'neighbour', 'flush', 'to', address);
  const socket = createSocket(isIPv6(address) ? 'udp6' : 'udp4');
  // An error, such as "host unreachable", says no more than the neighbour table does.
  socket.on('error', () => undefined).send('', 9, address, () => undefined);
  await sleep(neighbourMs);
  socket.close();
  const entries = await listOf<{ readonly lladdr?: string }>('neighbour', 'show', 'to', address, 'nud', 'reachable');
  return entries[0]?.lladdr;
}
