/** Creates and changes services as the commands do, with surveys that the test makes up. */
import type { Installation } from '@systole/api';
import { type Configuration, emptyConfiguration } from '@systole/cib';
import { readChange, readNewService } from '../../../cli/src/commands/service/request.ts';
import { withNewService } from '../../src/definition/addition.ts';
import type { SurveyedNode, SurveyedProgram } from '../../src/definition/preflight.ts';
import type { ServiceRequest } from '../../src/definition/request.ts';
import { readSettings, type Settings } from '../../src/definition/settings.ts';
import { serviceNamed } from '../../src/parts.ts';

export const service = (line: string, ...more: readonly string[]): ServiceRequest =>
  readNewService([...line.split(' '), ...more]);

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

export const surveyed = ({ settings }: ServiceRequest, nodes = [node('n1')]): readonly SurveyedProgram[] =>
  settings.programs.map((program) => ({ program, nodes }));

export const added = (request: ServiceRequest, before = emptyConfiguration, nodes?: SurveyedNode[]) =>
  withNewService(before, request, surveyed(request, nodes));

export const settingsOf = (configuration: Configuration, name: string): Settings =>
  readSettings(configuration, serviceNamed(configuration, name));

export function change(configuration: Configuration, line: string, ...more: readonly string[]): ServiceRequest {
  const [name, apply] = readChange([...line.split(' '), ...more]);
  return apply(settingsOf(configuration, name));
}
