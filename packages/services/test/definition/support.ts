/** Creates and changes services as the commands do, with surveys that the test makes up. */
import type { Installation } from '@systole/api';
import { type Configuration, emptyConfiguration } from '@systole/cib';
import { readChange, readNewService } from '../../../cli/src/commands/service/request.ts';
import { addedText } from '../../src/definition/addition.ts';
import { withNewService } from '../../src/definition/apply.ts';
import type { SurveyedNode, SurveyedProgram } from '../../src/definition/preflight.ts';
import { programsOf } from '../../src/definition/programs.ts';
import type { ServiceRequest } from '../../src/definition/request.ts';
import { loadService } from '../../src/definition/stored.ts';
import { serviceNamed } from '../../src/parts.ts';
import { requestOf } from '../../src/planning/command.ts';

export const service = (line: string, ...more: readonly string[]): ServiceRequest =>
  requestOf(readNewService([...line.split(' '), ...more]), undefined);

export const node = (
  name: string,
  found: Partial<Installation> = {},
  rest: Partial<SurveyedNode> = {},
): SurveyedNode => ({
  node: name,
  isBusy: false,
  listeners: [],
  installation: {
    problems: [],
    warnings: [],
    isRunning: false,
    isSetUp: false,
    namedFiles: [],
    configuration: {},
    networks: [{ nic: 'eth0', address: `10.0.0.${name.slice(1)}`, prefix: 24 }],
    ...found,
  },
  ...rest,
});

export const surveyed = ({ definition }: ServiceRequest, nodes = [node('n1')]): readonly SurveyedProgram[] =>
  programsOf(definition).map((program) => ({ program, nodes }));

export function added(request: ServiceRequest, before = emptyConfiguration, nodes?: SurveyedNode[]) {
  const configuration = withNewService(before, request, surveyed(request, nodes));
  return { configuration, text: addedText(before, configuration) };
}

export const loaded = (configuration: Configuration, name: string) =>
  loadService(configuration, serviceNamed(configuration, name));

export function change(configuration: Configuration, line: string, ...more: readonly string[]): ServiceRequest {
  const command = readChange([...line.split(' '), ...more]);
  return requestOf(command, loaded(configuration, command.name));
}
