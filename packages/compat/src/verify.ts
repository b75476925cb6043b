/** `crm_verify`: whether a configuration breaks a rule, or the policy engine finds errors in it. `systole verify` looks for more, as people want it. */
import { configurationViolations } from '@systole/diagnostics/lint/rules';
import { readConstraints } from '@systole/pe';
import { type OptionTable, readArguments, textOf } from './call/arguments.ts';
import {
  type AgentCall,
  type CommandContext,
  type CommandOutput,
  exitCodes,
  failure,
  success,
} from './call/command-context.ts';
import { withCibFile } from './call/offline-cib.ts';

export const verifyOptions: OptionTable = {
  live: ['flag', '-L', '--live-check'],
  cibText: ['value', '-X', '--xml-text', '--cib-text'],
  quiet: ['flag', '-q', '--quiet'],
  verbose: ['flag', '-V', '--verbose'],
};

export function crmVerify(call: AgentCall, live: CommandContext): CommandOutput {
  const read = readArguments(verifyOptions, call.argv);
  if (!read.ok) return failure(exitCodes.usage, `crm_verify: ${read.error}`);
  const { options } = read.value;
  const text = textOf(options, 'cibText');
  if (text === undefined && !options.has('live')) {
    return failure(exitCodes.usage, 'what is to be checked? use -L for the cluster, -x for a file');
  }
  const given = withCibFile(live, text);
  if (!given.ok) return failure(exitCodes.invalidConfiguration, `crm_verify: ${given.error}`);
  const state = given.value.clusterState();
  const violations = configurationViolations(given.value.cib.configuration);
  const messages = [...violations, ...state.messages, ...readConstraints(state).messages];
  const told = options.has('verbose') ? messages.map((one) => `${one.level}: ${one.text}`) : [];
  if (!messages.some(({ level }) => level === 'error')) return { ...success(), errors: told };
  const hint = options.has('verbose') ? '' : '; -V tells them, and systole verify what to do';
  return failure(exitCodes.invalidConfiguration, ...told, `the configuration has errors${hint}`);
}
