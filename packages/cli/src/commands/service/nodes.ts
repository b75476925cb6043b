/** Asks all members about the programs and the addresses of a service. */
import type { ServiceSurveyRequest } from '@systole/api';
import { type Configuration, servicesOfConfiguration } from '@systole/cib';
import type { Program } from '@systole/diagnostics/findings/programs';
import { defined } from '@systole/kernel';
import type { Definition } from '@systole/services/definition/options';
import type { SurveyedNode, Surveys } from '@systole/services/definition/preflight';
import { ipsOf, isSameIp, programsOf, targetOf, withPrograms } from '@systole/services/definition/programs';
import type { ServiceRequest } from '@systole/services/definition/request';
import { aliasedUnit } from '@systole/services/definition/unit-installation';
import type { Context } from '../../shell/context.ts';
import { anyProgram, survey } from '../../shell/survey.ts';
import { announce } from './report.ts';

/**
 * Surveys each program, and each address that the request names. Returns the request with the real names of its units.
 *
 * @param current The definition of the service, if it exists.
 */
export async function surveyNodes(
  context: Context,
  request: ServiceRequest,
  configuration: Configuration,
  current?: Definition,
): Promise<{ readonly request: ServiceRequest; readonly surveys: Surveys }> {
  const { name, definition, named } = request;
  const wanted = programsOf(definition);
  const { volume } = servicesOfConfiguration(configuration).find((one) => one.name === name) ?? {};
  const home = current === undefined ? undefined : definition['data-from'];
  const canRun = (member: string): boolean =>
    volume?.copies.some(({ node }) => node === member) ?? (home === undefined || member === home);
  const members = (await context.client.status()).nodes.filter((one) => one.kind === 'member' && canRun(one.name));
  announce(context, `Checking ${members.map((one) => one.name).join(', ')} …`);
  const unchecked = new Set<string>();
  const ask = async (question: ServiceSurveyRequest): Promise<readonly SurveyedNode[]> => {
    const found = await survey(context, { ...question, isFull: true });
    const nodes = found.nodes.flatMap(({ installation, ...rest }) =>
      installation && canRun(rest.node) ? { ...rest, installation } : [],
    );
    for (const { name: member, maintenance } of members) {
      const reason = found.missing.find(({ node }) => node === member)?.reason ?? 'it is offline';
      if (maintenance === true) unchecked.add(`${member} is in maintenance`);
      else if (!nodes.some(({ node }) => node === member)) unchecked.add(`${member} cannot be checked: ${reason}`);
    }
    return nodes;
  };
  const isNew = (ip: string): boolean => current?.ip?.some((one) => isSameIp(one, ip)) !== true;
  const ips = ipsOf(definition).filter((ip) => isNew(ip) || named.has('nic'));
  const programs: Surveys['programs'][number][] = [];
  for (const [index, given] of wanted.entries()) {
    // The check of an existing service may be meant for its new settings.
    const url = current === undefined && index === wanted.length - 1 ? definition.check : undefined;
    const about = (program: Program) =>
      ask({ ...targetOf(name, definition, program), ...defined({ address: ips[index], url }) });
    const nodes = await about(given);
    const unit = given.kind === 'unit' ? aliasedUnit(given.value, nodes, configuration) : undefined;
    if (unit !== undefined)
      context.remark(
        `note: ${given.value} is an alias of ${unit}. Disabling the unit removes the alias, so use ${unit} from now on`,
      );
    const program = { ...given, value: unit ?? given.value };
    programs.push({ program, nodes: unit === undefined ? nodes : await about(program) });
  }
  const addresses: Surveys['addresses'][number][] = [];
  for (const [index, ip] of ips.entries())
    addresses.push({
      ip,
      isNew: isNew(ip),
      nodes: programs[index]?.nodes ?? (await ask({ name, ...anyProgram, address: ip })),
    });
  return {
    request: {
      ...request,
      definition: withPrograms(
        definition,
        programs.map(({ program }) => program),
      ),
    },
    surveys: { programs, addresses, unchecked: [...unchecked] },
  };
}
