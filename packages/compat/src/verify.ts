/** `crm_verify`: whether a configuration breaks a rule, or the policy engine finds errors in it. `systole verify` looks for more, as people want it. */
import { configurationViolations } from '@systole/diagnostics/lint/rules';
import { readConstraints } from '@systole/pe';
import { type Call, defineProgram } from './call/program.ts';
import { type CommandContext, type CommandOutput, exitCodes, failure, success } from './call/command-context.ts';
import { withCibFile } from './call/offline-cib.ts';

const verifyOptions = {
  live: ['flag', '-L', '--live-check'],
  cibText: ['value', '-X', '--xml-text', '--cib-text'],
  quiet: ['flag', '-q', '--quiet'],
  verbose: ['flag', '-V', '--verbose'],
} as const;

function runCrmVerify(call: Call<keyof typeof verifyOptions>, live: CommandContext): CommandOutput {
  const { args } = call;
  const text = args.value('cibText');
  if (!args.has('live') && text === undefined) {
    return failure(exitCodes.usage, 'what is to be checked? use -L for the cluster, -x for a file');
  }
  const given = withCibFile(live, text);
  if (!given.ok) return failure(exitCodes.invalidConfiguration, given.error);
  const state = given.value.clusterState();
  const violations = configurationViolations(given.value.cib.configuration);
  const messages = [...violations, ...state.messages, ...readConstraints(state).messages];
  const told = args.has('verbose') ? messages.map((one) => `${one.level}: ${one.text}`) : [];
  if (!messages.some(({ level }) => level === 'error')) return { ...success(), errors: told };
  const hint = args.has('verbose') ? '' : '; -V tells them, and systole verify what to do';
  return failure(exitCodes.invalidConfiguration, ...told, `the configuration has errors${hint}`);
}

export const crmVerify = defineProgram({
  options: verifyOptions,
  ignored: { quiet: 'details are printed only with --verbose' },
  run: runCrmVerify,
});
