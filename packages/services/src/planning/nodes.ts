/** Asks all members about the programs and the addresses of a service. */
import type { ServiceSurveyRequest } from '@systole/api';
import { type Configuration, servicesOfConfiguration, uncheckedNodesMetaName } from '@systole/cib';
import type { Program } from '@systole/diagnostics/findings/programs';
import { defined } from '@systole/kernel';
import { nodesOf } from '../definition/database-layout.ts';
import { assign, edited } from '../definition/draft-edits.ts';
import type { Definition } from '../definition/options.ts';
import type { SurveyedNode, Surveys } from '../definition/preflight.ts';
import { ipsOf, isSameIp, isSameProgram, programsOf, targetOf, withPrograms } from '../definition/programs.ts';
import type { ServiceRequest } from '../definition/request.ts';
import { aliasedUnit } from '../definition/unit-installation.ts';
import { serviceNamed } from '../parts.ts';
import type { Planner, Planning } from './planner.ts';
import { anyProgram, survey } from './survey.ts';

/** Whether an offline member was using the surveyed unit when it left. Undefined if no node knows. */
function wasUsedOn(member: string, nodes: readonly SurveyedNode[]): boolean | undefined {
  const answers = nodes.flatMap(({ absentUsers }) => absentUsers?.[member] ?? []);
  return answers.length === 0 ? undefined : answers.includes(true);
}

/** Why this program cannot be added while the member is offline, if so. A command never starts by itself. */
function whySecondCopy(
  member: string,
  { program, nodes }: Surveys['programs'][number],
  current: Definition | undefined,
): string | undefined {
  if (program.kind === 'command' || programsOf(current ?? {}).some((one) => isSameProgram(one, program)))
    return undefined;
  const wasUsed = program.kind === 'unit' ? wasUsedOn(member, nodes) : undefined;
  if (wasUsed === false) return undefined;
  const evidence =
    wasUsed === true ? '; the unit was enabled, running or referenced by another unit when that node left' : '';
  return `may start a second copy of ${program.value} at boot${evidence}`;
}

/** Why a change cannot be made while this member is offline, if so. Anything else is checked when that member returns. */
function whyNeeded(
  member: string,
  programs: Surveys['programs'],
  definition: Definition,
  current: Definition | undefined,
): string | undefined {
  if (definition.stateless) return undefined;
  const [secondCopy] = programs.flatMap((one) => whySecondCopy(member, one, current) ?? []);
  if (secondCopy !== undefined) return secondCopy;
  if (current !== undefined || definition['local-data'] !== true) return undefined;
  if (definition['data-from'] === undefined) return 'may have the data; specify --data-from';
  return definition['data-from'] === member ? 'has the data' : undefined;
}

/**
 * Surveys each program, and each address that the request names. Returns the request with the real names of its units.
 *
 * @param current The definition of the service, if it exists.
 */
export function* surveyNodes(
  planner: Planner,
  request: ServiceRequest,
  current?: Definition,
): Planning<{ readonly request: ServiceRequest; readonly surveys: Surveys }> {
  const { name, definition, named } = request;
  const { configuration } = planner.cib;
  const wanted = programsOf(definition);
  const { volume } = servicesOfConfiguration(configuration).find((one) => one.name === name) ?? {};
  const home = current === undefined ? undefined : definition['data-from'];
  const holders = definition.database === undefined ? volume?.copies.map(({ node }) => node) : nodesOf(definition);
  const canRun = (member: string): boolean => holders?.includes(member) ?? (home === undefined || member === home);
  const members = planner.status.nodes.filter((one) => one.kind === 'member' && canRun(one.name));
  planner.progress(`Checking ${members.map((one) => one.name).join(', ')} …`);
  const [unchecked, offline] = [new Set<string>(), new Set<string>()];
  function* ask(question: ServiceSurveyRequest): Planning<readonly SurveyedNode[]> {
    const found = yield* survey({ ...question, isFull: true });
    const nodes = found.nodes.flatMap(({ installation, ...rest }) =>
      installation && canRun(rest.node) ? { ...rest, installation } : [],
    );
    for (const { name: member, maintenance } of members) {
      const { reason } = found.missing.find(({ node }) => node === member) ?? {};
      if (maintenance === true) unchecked.add(`${member} is in maintenance`);
      else if (nodes.some(({ node }) => node === member)) continue;
      else if (reason === undefined) offline.add(member);
      else unchecked.add(`${member} cannot be checked: ${reason}`);
    }
    return nodes;
  }
  const isNew = (ip: string): boolean => current?.ip?.some((one) => isSameIp(one, ip)) !== true;
  const ips = ipsOf(definition).filter((ip) => isNew(ip) || named.has('nic'));
  const programs: Surveys['programs'][number][] = [];
  for (const [index, given] of wanted.entries()) {
    // The check of an existing service may be meant for its new settings.
    const url = current === undefined && index === wanted.length - 1 ? definition.check : undefined;
    const about = (program: Program) =>
      ask({ ...targetOf(name, definition, program), ...defined({ address: ips[index], url }) });
    const nodes = yield* about(given);
    const unit = given.kind === 'unit' ? aliasedUnit(given.value, nodes, configuration) : undefined;
    if (unit !== undefined)
      planner.remark(
        `note: ${given.value} is an alias of ${unit}. Disabling the unit removes the alias, so use ${unit} from now on`,
      );
    const program = { ...given, value: unit ?? given.value };
    programs.push({ program, nodes: unit === undefined ? nodes : yield* about(program) });
  }
  const addresses: Surveys['addresses'][number][] = [];
  for (const [index, ip] of ips.entries())
    addresses.push({
      ip,
      isNew: isNew(ip),
      nodes: programs[index]?.nodes ?? (yield* ask({ name, ...anyProgram, address: ip })),
    });
  const postponed: string[] = [];
  for (const member of offline) {
    const risk = whyNeeded(member, programs, definition, current);
    if (risk === undefined) postponed.push(member);
    else unchecked.add(`${member} cannot be checked: it is offline, and ${risk}`);
  }
  return {
    request: {
      ...request,
      definition: withPrograms(
        definition,
        programs.map(({ program }) => program),
      ),
    },
    surveys: { programs, addresses, unchecked: [...unchecked], postponed },
  };
}

/** Tells the nodes that were down to check the programs when they return. A forced command has no evidence that any node has their files. */
export const withPostponedChecks = (
  { isForced }: Planner,
  configuration: Configuration,
  name: string,
  { postponed = [] }: Surveys,
): Configuration =>
  edited(configuration, (draft) => {
    for (const id of serviceNamed(configuration, name).servers)
      assign(draft, id, 'meta', uncheckedNodesMetaName, (!isForced && postponed.join(' ')) || undefined);
  });
