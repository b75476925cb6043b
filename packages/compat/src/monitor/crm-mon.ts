/** `crm_mon`: the status of the cluster, as XML that agents and monitoring read, and as text for people and their scripts. */
import { type OptionTable, readArguments, textOf } from '../call/arguments.ts';
import {
  type AgentCall,
  type CommandContext,
  type CommandOutput,
  exitCodes,
  failure,
  likeVersion,
  success,
} from '../call/command-context.ts';
import { withCibFile } from '../call/offline-cib.ts';
import { monitorFacts, scopeOf } from './facts.ts';
import { chooseSections } from './sections.ts';
import { simpleStatus, statusText } from './text.ts';
import { monitorXml } from './xml.ts';

/** What concerns a page that is written again and again is the helper program's own business. */
export const monOptions: OptionTable = {
  once: ['flag', '-1', '--one-shot'],
  xml: ['flag', '-X', '--as-xml'],
  output: ['value', '--output-as'],
  inactive: ['flag', '-r', '--inactive'],
  byNode: ['flag', '-n', '--group-by-node'],
  attributes: ['flag', '-A', '--show-node-attributes'],
  failures: ['flag', '-f', '--failcounts'],
  operations: ['flag', '-o', '--operations'],
  timing: ['flag', '-t', '--timing-details'],
  tickets: ['flag', '-c', '--tickets'],
  bans: ['maybe', '-L', '--neg-locations'],
  fencing: ['maybe', '-m', '--fence-history'],
  noHeaders: ['flag', '-D', '--hide-headers'],
  detail: ['flag', '-R', '--show-detail'],
  brief: ['flag', '-b', '--brief'],
  pending: ['flag', '-j', '--pending'],
  noCurses: ['flag', '-N', '--disable-ncurses'],
  fancy: ['flag', '--text-fancy'],
  include: ['value', '-I', '--include'],
  exclude: ['value', '-U', '--exclude'],
  resource: ['value', '--resource'],
  node: ['value', '--node'],
  simple: ['flag', '-s', '--simple-status'],
  cibFile: ['value', '--cib-text'],
  version: ['flag', '-$', '--version'],
  quiet: ['flag', '-Q', '--quiet'],
  verbose: ['flag', '-V', '--verbose'],
};

const formats = ['console', 'text', 'xml'];

export function crmMon(call: AgentCall, live: CommandContext): CommandOutput {
  const read = readArguments(monOptions, call.argv);
  if (!read.ok) return failure(exitCodes.usage, `crm_mon: ${read.error}`);
  const { options } = read.value;
  if (options.has('version')) return success(`Pacemaker ${likeVersion}`);
  const format = textOf(options, 'output') ?? 'text';
  if (!formats.includes(format)) {
    return failure(exitCodes.usage, `crm_mon: there is no format ${format}; --output-as is text, html or xml`);
  }
  const isXml = format === 'xml' || options.has('xml');
  const selection = chooseSections(read.value, isXml ? 'xml' : 'text');
  if (!selection.ok) return failure(exitCodes.usage, `crm_mon: ${selection.error}`);
  const shown = withCibFile(live, options.get('cibFile'));
  if (!shown.ok) return failure(exitCodes.unreadable, `crm_mon: ${shown.error}`);
  const facts = monitorFacts(shown.value);
  if (options.has('simple')) return simpleStatus(facts);
  const request = {
    selection: selection.value,
    scope: scopeOf(facts.state, { node: textOf(options, 'node'), resource: textOf(options, 'resource') }),
    isByNode: options.has('byNode'),
    now: facts.state.now,
  };
  if (isXml) {
    const style = options.has('xml') ? 'crm_mon' : 'pacemaker-result';
    const told = call.argv.filter(
      (_, index) => call.argv[index] !== '--cib-text' && call.argv[index - 1] !== '--cib-text',
    );
    const command = ['crm_mon', ...told].join(' ');
    return success(
      ...monitorXml(facts, { ...request, style, command })
        .trimEnd()
        .split('\n'),
    );
  }
  return success(
    ...statusText(facts, {
      ...request,
      isBrief: options.has('brief'),
      isDetailed: options.has('detail'),
      hasInactive: options.has('inactive'),
      hasTiming: options.has('timing'),
    }),
  );
}
