/** `cibadmin`: queries and edits the CIB as XML. */
import {
  type Cib,
  emptyCib,
  emptyConfiguration,
  exportCib,
  findSection,
  importCib,
  lossesOf,
  parseTree,
  pathsIn,
  sectionPath,
  selectNodes,
  treeOf,
  unknownSection,
  withFencingAlias,
  withQuorum,
  writeXml,
  type XmlOutput,
} from '@systole/cib';
import { changeCib } from '../call/change.ts';
import { type CommandContext, type CommandOutput, exitCodes, failure, success } from '../call/command-context.ts';
import { withCibFile } from '../call/offline-cib.ts';
import { type Call, defineProgram } from '../call/program.ts';
import { element } from '../call/result-xml.ts';
import { fileDigest, versionedDigest } from './digest.ts';
import { checkedEdit, editXml } from './edit-xml.ts';
import { patched } from './patch.ts';

const commands = {
  query: ['flag', '-Q', '--query'],
  create: ['flag', '-C', '--create'],
  modify: ['flag', '-M', '--modify'],
  replace: ['flag', '-R', '--replace'],
  delete: ['flag', '-D', '--delete'],
  deleteAll: ['flag', '-d', '--delete-all'],
  patch: ['flag', '-P', '--patch'],
  bump: ['flag', '-B', '--bump'],
  erase: ['flag', '-E', '--erase'],
  upgrade: ['flag', '-u', '--upgrade'],
  digest: ['flag', '-5', '--md5-sum'],
  versionedDigest: ['flag', '-6', '--md5-sum-versioned'],
} as const;

const originActions: Partial<Record<keyof typeof commands, 'create' | 'delete'>> = {
  create: 'create',
  delete: 'delete',
  deleteAll: 'delete',
};

const options = {
  ...commands,
  empty: ['flag', '-a', '--empty'],
  xmlText: ['value', '-X', '--xml-text'],
  xmlFile: ['file', '-x', '--xml-file'],
  xmlPipe: ['stdin', '-p', '--xml-pipe'],
  scope: ['value', '-o', '--scope', '--obj_type'],
  xpath: ['value', '-A', '--xpath'],
  mayCreate: ['flag', '-c', '--allow-create'],
  noChildren: ['flag', '-n', '--no-children'],
  nodePath: ['flag', '-e', '--node-path'],
  force: ['flag', '-f', '--force'],
  local: ['flag', '-l', '--local'],
  sync: ['flag', '-s', '--sync-call'],
  timeout: ['value', '-t', '--timeout'],
  host: ['value', '-N', '--node', '-h', '--host'],
  user: ['value', '-U', '--user'],
  showAccess: ['maybe', '-S', '--show-access'],
  noBroadcast: ['flag', '-b', '--no-bcast'],
  cibText: ['value', '--cib-text'],
} as const;

type CibCall = Call<keyof typeof options>;

const printed = (root: XmlOutput): CommandOutput => success(writeXml(root).trimEnd());

async function run(call: CibCall, live: CommandContext): Promise<CommandOutput> {
  const { args } = call;
  const [operand] = args.operands().filter((word) => word !== '');
  if (args.has('empty'))
    return success(exportCib({ ...emptyCib, version: { ...emptyCib.version, epoch: 1 } }).trimEnd());
  if (operand !== undefined) return failure(exitCodes.usage, `unexpected argument "${operand}"`);
  const command = args.last(Object.keys(commands) as (keyof typeof commands)[]);
  if (command === undefined)
    return failure(exitCodes.usage, 'specify a command, such as --query or --modify; see --help');
  const isForced = args.has('force');
  if (['erase', 'deleteAll', 'upgrade'].includes(command) && !isForced)
    return failure(exitCodes.unsafe, `${commands[command][2]} can destroy the configuration, so it requires --force`);
  const file = withCibFile(live, args.value('cibText'));
  if (!file.ok) return failure(exitCodes.unreadable, file.error);
  const context = file.value;
  if (command === 'query') return query(call, context);
  // Scripts upgrade the schema before they write, and check the exit status.
  if (command === 'upgrade') return success('Upgrade unnecessary: Schema is already the latest available');

  const change = (edit: (cib: Cib) => Cib | CommandOutput): Promise<CommandOutput> => {
    // `--replace --force` is how a backup is restored, so it counts as an import.
    const override = isForced ? (command === 'replace' ? 'import' : 'force') : undefined;
    const origin = { type: 'cibadmin', action: originActions[command] ?? 'edit' } as const;
    return changeCib(context, { command: `cibadmin ${commands[command][2]}`, origin, override }, edit);
  };
  // The copies on a running cluster cannot diverge, so there this only reports whether the CIB can be written.
  if (command === 'bump')
    return change((cib) => ({ ...cib, version: { ...cib.version, epoch: cib.version.epoch + 1, updates: 0 } }));
  if (command === 'erase') {
    return change((cib) => ({
      ...cib,
      configuration: emptyConfiguration,
      status: context.saveFile === undefined ? cib.status : emptyCib.status,
    }));
  }

  const xml = args.value('xmlFile') ?? args.value('xmlText') ?? args.value('xmlPipe');
  if (command === 'digest' || command === 'versionedDigest') {
    if (xml === undefined) return failure(exitCodes.usage, 'specify the XML with --xml-text, --xml-file or --xml-pipe');
    const root = parseTree(xml);
    if (!root.ok) return failure(exitCodes.invalidConfiguration, root.error.message);
    return success((command === 'digest' ? fileDigest : versionedDigest)(root.value));
  }
  const warnings = new Set<string>();
  const warn = (text: string): void => void warnings.add(`warning: ${text}`);
  const output = await change((cib) => {
    if (command === 'patch') return patched(context, cib, xml ?? '', warn);
    const target = targetOf(call);
    if (command === 'replace' && target.xpath === undefined && wholeCib.test(xml ?? ''))
      return replaced(context, cib, xml ?? '', isForced, warn);
    const action = command === 'deleteAll' ? 'delete' : command;
    return editXml(
      context,
      cib,
      { action, xml, ...target, isAll: command === 'deleteAll', mayCreate: args.has('mayCreate'), isForced },
      warn,
    );
  });
  return { ...output, errors: [...warnings, ...output.errors] };
}

function targetOf({ args }: CibCall): { readonly section?: string | undefined; readonly xpath?: string | undefined } {
  return args.last(['scope', 'xpath']) === 'xpath' ? { xpath: args.value('xpath') } : { section: args.value('scope') };
}

const wholeCib = /^\s*(?:<\?xml[^>]*>\s*)?<cib[\s>]/;

/** Tools edit a copy of the whole CIB and send all of it back. A running cluster keeps its own status. */
function replaced(
  context: CommandContext,
  before: Cib,
  xml: string,
  isForced: boolean,
  warn: (text: string) => void,
): Cib | CommandOutput {
  const imported = importCib(xml);
  if (!imported.ok) return failure(exitCodes.invalidConfiguration, imported.error.message);
  const { cib } = imported.value;
  const [copy, current] = [cib.version, before.version];
  if (copy.adminEpoch < current.adminEpoch || (copy.adminEpoch === current.adminEpoch && copy.epoch < current.epoch))
    return failure(exitCodes.old, 'the configuration has changed since this copy was made');
  const { refusal, warnings } = lossesOf(imported.value);
  if (refusal !== undefined && !isForced) return failure(exitCodes.invalidConfiguration, refusal);
  for (const text of warnings) warn(text);
  return checkedEdit(context, before, {
    ok: true,
    value: context.saveFile === undefined ? { ...before, configuration: cib.configuration } : cib,
  });
}

/** Adds the header attributes that only a running cluster knows. DRBD's handlers read `have-quorum` to decide whether they may act. */
function withLiveHeader({ cib, isQuorate, dc }: CommandContext): Cib {
  const { dcId: _stale, ...header } = withQuorum(cib, isQuorate).header;
  const dcId = cib.configuration.nodes.find(({ name }) => name === dc)?.id;
  return { ...cib, header: dcId === undefined ? header : { ...header, dcId } };
}

function query(call: CibCall, context: CommandContext): CommandOutput {
  const { args } = call;
  const root = treeOf(withFencingAlias(context.saveFile === undefined ? withLiveHeader(context) : context.cib));
  const { section = 'cib', xpath } = targetOf(call);
  const isShallow = args.has('noChildren');
  const shown = (one: XmlOutput): XmlOutput => (isShallow ? element(one.name, one.attributes) : one);
  if (xpath === undefined) {
    if (sectionPath(section) === undefined)
      return { ...printed(shown(root)), errors: [`warning: ${unknownSection(section)}`] };
    const found = findSection(root, section);
    return found === undefined ? failure(exitCodes.noSuch, `the CIB has no section ${section}`) : printed(shown(found));
  }
  const selected = selectNodes(root, xpath);
  if (!selected.ok) return failure(exitCodes.usage, selected.error);
  const [first, ...others] = selected.value;
  if (first === undefined) return failure(exitCodes.noSuch, `nothing in the CIB matches ${xpath}`);
  if (args.has('nodePath')) {
    const paths = pathsIn(root);
    return success(...selected.value.map((one) => paths.get(one) ?? ''));
  }
  return printed(others.length === 0 ? shown(first) : element('xpath-query', {}, selected.value.map(shown)));
}

export const cibadmin = defineProgram({
  options,
  ignored: {
    local: 'every node answers from its own copy',
    sync: 'every call is synchronous',
    timeout: 'the daemon limits how long a change may take',
    host: 'all nodes have the same CIB',
  },
  unsupported: {
    user: 'run the command as that user',
    showAccess: 'run cibadmin --query as that user to see what the user may read',
    noBroadcast: 'a change is always replicated to all nodes',
  },
  run,
});
