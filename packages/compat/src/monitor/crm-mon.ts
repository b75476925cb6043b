/** `crm_mon`: the status of the cluster as text, HTML or XML. */
import { type Arguments, durationArgument } from '../call/arguments.ts';
import { type Call, defineProgram } from '../call/program.ts';
import { type CommandContext, type CommandOutput, exitCodes, failure, success } from '../call/command-context.ts';
import { isOffline } from '../call/input-cib.ts';
import { withCibFile } from '../call/offline-cib.ts';
import { monitorFacts, scopeOf } from './facts.ts';
import { htmlPage } from './html.ts';
import { chooseSections } from './sections.ts';
import { simpleStatus, statusText } from './text.ts';
import { monitorXml } from './xml.ts';

/** The helper script implements `--daemonize` and `--pid-file` itself. */
const monOptions = {
  once: ['flag', '-1', '--one-shot'],
  xml: ['flag', '-X', '--as-xml'],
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
  interval: ['value', '-i', '--interval'],
  htmlFile: ['value', '-h', '--as-html'],
  htmlTitle: ['value', '--html-title'],
  htmlStylesheet: ['value', '--html-stylesheet'],
  htmlCgi: ['flag', '--html-cgi'],
  webCgi: ['flag', '-w', '--web-cgi'],
  externalAgent: ['value', '-E', '--external-agent', '-e', '--external-recipient'],
  watchFencing: ['flag', '-W', '--watch-fencing'],
  cibFile: ['value', '--cib-text'],
  quiet: ['flag', '-Q', '--quiet'],
} as const;

function runCrmMon(call: Call<keyof typeof monOptions>, live: CommandContext): CommandOutput {
  const { args } = call;
  const isXml = call.format === 'xml' || args.has('xml');
  const selection = chooseSections(args, isXml ? 'xml' : 'text');
  if (!selection.ok) return failure(exitCodes.usage, selection.error);
  const shown = withCibFile(live, args.value('cibFile'));
  if (!shown.ok) return failure(exitCodes.unreadable, shown.error);
  const facts = monitorFacts(shown.value, args.has('cibFile') || isOffline(live));
  if (args.has('simple')) return { ...simpleStatus(facts), isDocument: true };
  const request = {
    selection: selection.value,
    scope: scopeOf(facts.state, { node: args.value('node'), resource: args.value('resource') }),
    isByNode: args.has('byNode'),
    now: facts.state.now,
  };
  if (isXml) {
    const style = args.has('xml') ? 'crm_mon' : 'pacemaker-result';
    const shownArgv = call.argv.filter(
      (_, index) => call.argv[index] !== '--cib-text' && call.argv[index - 1] !== '--cib-text',
    );
    const command = ['crm_mon', ...shownArgv].join(' ');
    const lines = monitorXml(facts, { ...request, style, command })
      .trimEnd()
      .split('\n');
    return { ...success(...lines), isDocument: true };
  }
  const text = statusText(facts, {
    ...request,
    isBrief: args.has('brief'),
    isDetailed: args.has('detail'),
    hasFailureDetails: args.has('detail'),
    hasInactive: args.has('inactive'),
    hasTiming: args.has('timing'),
  });
  return call.format === 'html' || args.has('htmlFile') || args.has('webCgi') ? asHtml(text, call) : success(...text);
}

function asHtml(text: readonly string[], { args }: Call<keyof typeof monOptions>): CommandOutput {
  const page = {
    title: args.value('htmlTitle') ?? 'Cluster Status',
    stylesheet: args.value('htmlStylesheet'),
    isCgi: args.inOrder(['htmlCgi', 'webCgi']).length > 0,
  };
  const interval = durationArgument(args.value('interval') ?? '5s');
  if (!interval.ok) return failure(exitCodes.usage, `--interval: ${interval.error}`);
  const lines = htmlPage(text, { ...page, refreshSeconds: Math.ceil(interval.value / 1000) });
  const file = args.value('htmlFile');
  const isRedirected = (args as Arguments).has('outputTo');
  return { ...success(...lines), ...(file === undefined || isRedirected ? {} : { destination: file }) };
}

export const crmMon = defineProgram({
  options: monOptions,
  formats: ['console', 'html', 'xml'],
  ignored: {
    once: 'the status is always printed once',
    interval: 'it applies only to HTML and to --daemonize',
    pending: 'pending operations are always shown',
    noCurses: 'curses is never used',
    fancy: 'this is the only text layout',
    quiet: 'only the status is printed anyway',
  },
  unsupported: {
    externalAgent: 'configure an alert instead; see "systole help configure alert"',
    watchFencing: 'configure an alert instead; see "systole help configure alert"',
  },
  run: runCrmMon,
});
