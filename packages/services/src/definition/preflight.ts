/** Judges from the members' surveys whether a service can run on all of them. */
import type { Installation, ServiceSurvey } from '@systole/api';
import { allPrimitives, checkedPort, type Configuration, isJobAgent, traitsOf } from '@systole/cib';
import type { Program } from '@systole/diagnostics/findings/programs';
import { ownUnit } from '@systole/diagnostics/findings/service-units';
import { refused } from '@systole/procedures/run';
import { byText } from '../by-text.ts';
import { parameterOf } from './layout.ts';
import type { Definition } from './options.ts';
import { ipsOf, isSameIp, programsOf } from './programs.ts';
import { subnetContains } from './subnet.ts';

export interface SurveyedNode extends ServiceSurvey {
  readonly node: string;
  readonly installation: Installation;
}

export interface SurveyedProgram {
  readonly program: Program;
  readonly nodes: readonly SurveyedNode[];
}

export interface Surveys {
  readonly programs: readonly SurveyedProgram[];
  /** `isNew` is false for an address that the service already has. */
  readonly addresses: readonly {
    readonly ip: string;
    readonly isNew: boolean;
    readonly nodes: readonly SurveyedNode[];
  }[];
  /** The members that could not be checked, and why. */
  readonly unchecked: readonly string[];
  /** The members that are offline, and for which the change need not wait. They check themselves when they return. */
  readonly postponed?: readonly string[];
}

export interface Preflight {
  readonly problems: readonly string[];
  readonly warnings: readonly string[];
}

/** Higher ports are chosen by the kernel, and differ at every start. */
const fixedPortMax = 32_767;

/** `active` are the nodes on which the cluster already runs the service. */
export function preflight(
  definition: Definition,
  { programs, addresses }: Surveys,
  active: readonly string[] = [],
): Preflight {
  const all = programs.flatMap(({ nodes }) => nodes);
  const ports = new Set([
    checkedPort(definition.check ?? '', ipsOf(definition)),
    ...all.flatMap(({ listeners }) =>
      listeners.filter(({ isOwn, port }) => isOwn === true && port <= fixedPortMax).map(({ port }) => port),
    ),
  ]);
  // Where the service is running, it holds its ports itself.
  const running = new Set([
    ...active,
    ...all.flatMap(({ node, installation }) => (installation.isRunning ? node : [])),
  ]);
  const problems = [
    ...programs.flatMap(({ nodes }) => installationProblems(nodes)),
    ...problemsOfAddresses(definition, addresses),
    ...byText(programs[0]?.nodes ?? [], (one) => (running.has(one.node) ? [] : portProblems(one, ports))),
  ];
  const hasCheck = definition.check !== undefined || definition.ip === undefined || programs.length === 0;
  const warnings = [
    ...programs.flatMap(({ nodes }) => byText(nodes, ({ installation }) => installation.warnings)),
    ...(hasCheck ? [] : ['without --check, a crash is detected, but a hang, an error or a slow start is not']),
  ];
  return { problems: [...new Set(problems)], warnings };
}

export const problemsOfAddresses = ({ nic }: Definition, addresses: Surveys['addresses']): readonly string[] =>
  addresses.flatMap(({ ip, isNew, nodes }) =>
    byText(nodes, ({ installation }) => addressProblems(ip, nic, installation, isNew)),
  );

function installationProblems(nodes: readonly SurveyedNode[]): readonly string[] {
  const files = new Set(nodes.flatMap(({ installation }) => installation.namedFiles));
  return byText(nodes, ({ installation, checkProblem = '' }) => [
    ...installation.problems,
    ...(installation.problems.length > 0 ? [] : files.difference(new Set(installation.namedFiles)))
      .values()
      .map((path) => `${path} is missing, but other nodes have it; list it in --files`),
    // Any other failure may be that of a service that is still starting.
    ...(installation.isRunning && /\bstatus 4\d\d\b/.test(checkProblem)
      ? [`the service is running, but its health check fails: ${checkProblem}; correct --check`]
      : []),
  ]);
}

/** @param nicAdvice How the operator can name the interface. */
export function addressProblems(
  ip: string,
  nic: string | undefined,
  found: Installation,
  isNew: boolean,
  nicAdvice = 'specify --nic',
): readonly string[] {
  const { networks, addressOwner } = found;
  const own = networks.find(({ address }) => isSameIp(ip, address));
  if (isNew && own !== undefined) return [`${ip} is already assigned to ${own.nic}; choose an unused address`];
  if (isNew && addressOwner !== undefined) return [`${ip} is in use by the host with MAC address ${addressOwner}`];
  if (nic !== undefined) return networks.some((one) => one.nic === nic) ? [] : [`the interface ${nic} has no address`];
  const usable = networks.filter((one) => one.nic !== 'lo');
  if (usable.some(({ address, prefix }) => subnetContains(`${address}/${prefix}`, ip))) return [];
  return [`${ip} is not on a connected network (see: ip -brief address); choose an address on one, or ${nicAdvice}`];
}

/** A socket unit holds the ports of the service that it starts. */
const portProblems = ({ listeners }: SurveyedNode, ports: ReadonlySet<unknown>): readonly string[] =>
  listeners
    .filter(({ port, process }) => ports.has(port) && process !== 'systemd')
    .map(({ port, process = 'another process' }) => `port ${port} is in use by ${process}; stop it first`);

/** @throws SystoleError `refused` if another resource has one of the units, projects or addresses. */
export function refuseDuplicates(
  { resources }: Configuration,
  definition: Definition,
  own: readonly string[] = [],
): void {
  for (const primitive of allPrimitives(resources).filter(({ id }) => !own.includes(id))) {
    const { id, agent } = primitive;
    const used = [
      agent && (isJobAgent(agent) ? parameterOf(primitive, 'unit') : ownUnit(agent)),
      traitsOf(agent).feature === 'compose' && parameterOf(primitive, 'directory'),
      agent && isJobAgent(agent) && parameterOf(primitive, 'timer'),
    ];
    const program = programsOf(definition).find(({ kind, value }) => kind !== 'command' && used.includes(value));
    if (program !== undefined) throw refused(`${program.value} already belongs to the resource ${id}`);
    const address = ipsOf(definition).find((ip) => isSameIp(ip, parameterOf(primitive, 'ip') ?? ''));
    if (address !== undefined)
      throw refused(
        `${address} already belongs to the resource ${id}. To run several programs behind one address, put them in one service by repeating --unit or --command (see: systole service set --help)`,
        { option: 'ip' },
      );
  }
}
