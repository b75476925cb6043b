/** `crm_verify`: checks a configuration for errors. `systole verify` checks more, and suggests remedies. */
import { configurationViolations } from '@systole/admission/lint/rules';
import { emptyCib, exportCib, policyInput } from '@systole/cib';
import { readClusterState, readConstraints } from '@systole/pe';
import { type CommandContext, type CommandOutput, exitCodes, failure, success } from './call/command-context.ts';
import { cibFromText, inputText, isOffline } from './call/input-cib.ts';
import { type Call, defineProgram } from './call/program.ts';

const options = {
  live: ['flag', '-L', '--live-check'],
  xmlFile: ['value', '-x', '--xml-file'],
  xmlPipe: ['flag', '-p', '--xml-pipe'],
  cibText: ['value', '-X', '--xml-text', '--cib-text'],
  save: ['value', '-S', '--save-xml'],
  quiet: ['flag', '-q', '--quiet'],
  verbose: ['flag', '-V', '--verbose'],
} as const;

function run({ args }: Call<keyof typeof options>, context: CommandContext): CommandOutput {
  const source = args.last(['live', 'xmlFile', 'xmlPipe', 'cibText']);
  if (source === undefined && (!isOffline(context) || context.cib === emptyCib)) {
    return failure(exitCodes.usage, 'no configuration source given; use --live-check or --xml-file');
  }
  const path = source === 'xmlFile' ? args.value('xmlFile') : source === 'xmlPipe' ? '-' : undefined;
  const text = path === undefined ? args.value('cibText') : inputText(path, context);
  if (typeof text === 'object') return { ...text, code: exitCodes.error };
  const cib = cibFromText(text, context, exitCodes.invalidConfiguration);
  if ('code' in cib) return cib;

  const destination = args.value('save');
  const saved = destination === undefined ? {} : { writes: new Map([[destination, text ?? exportCib(cib)]]) };
  // Failed operations are not errors of the configuration.
  const { configuration } = policyInput(cib, 'recorded');
  const planned = policyInput({ ...cib, configuration, status: emptyCib.status }, 'recorded');
  const state = readClusterState(planned, { now: context.wall, timeZone: context.timeZone });
  const messages = [
    ...configurationViolations(cib.configuration),
    ...state.messages,
    ...readConstraints(state).messages,
  ];
  const details = args.has('verbose') ? messages.map(({ level, text: message }) => `${level}: ${message}`) : [];
  if (!messages.some(({ level }) => level === 'error')) return { ...success(), errors: details, ...saved };
  const verdict = 'the configuration is invalid';
  const hint = args.has('verbose') ? [] : ['-V may provide more details'];
  return { ...failure(exitCodes.invalidConfiguration, ...details, verdict, ...hint), ...saved };
}

export const crmVerify = defineProgram({
  options,
  formats: ['xml'],
  ignored: { quiet: 'details are printed only with --verbose' },
  run,
});
