/** Creates and changes services as the commands do, with surveys that the test makes up. */
import type { Installation } from '@systole/api';
import { type Configuration, emptyConfiguration } from '@systole/cib';
import { serviceNamed } from '@systole/procedures/service-parts';
import { withNewService } from '../../../src/commands/service/addition.ts';
import type { SurveyedNode, SurveyedProgram } from '../../../src/commands/service/preflight.ts';
import { readChange, readNewService } from '../../../src/commands/service/request.ts';
import type { ServiceRequest } from '../../../src/commands/service/service-request.ts';
import { readSettings, type Settings } from '../../../src/commands/service/settings.ts';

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
