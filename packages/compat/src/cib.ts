/**
 * `cibadmin` and `crm_diff`: the CIB as XML, whole or in part, and changes of the configuration by elements of it.
 *
 * A patch is made and read here only, so it carries a change as all of Systole knows it: with what it found. Scripts
 * that take a copy, edit it and send the difference (DRBD's handlers) learn by their exit code that another change came first.
 */
import { type ChangeRequest, checkRequest } from '@systole/api';
import {
  applyChange,
  type Change,
  type Cib,
  cibDigest,
  diff,
  editCib,
  editSelected,
  emptyCib,
  exportCib,
  importCib,
  emptyConfiguration,
  lossesOf,
  md5,
  parseXPath,
  type SelectedEdit,
  selectPaths,
  selectXml,
  withFencingAlias,
  withQuorum,
  type XmlEdit,
  type XmlEditProblem,
} from '@systole/cib';
import { checkChangedCib } from '@systole/cib/schema';
import { type OptionTable, readArguments, textOf } from './call/old-arguments.ts';
import {
  type AgentCall,
  changeCib,
  failure,
  type CommandContext,
  exitCodes,
  type CommandOutput,
  outputOf,
  success,
  unnamedCaller,
} from './call/command-context.ts';
import { withCibFile } from './call/offline-cib.ts';

export const cibOptions: OptionTable = {
  query: ['flag', '-Q', '--query'],
  create: ['flag', '-C', '--create'],
  modify: ['flag', '-M', '--modify'],
  replace: ['flag', '-R', '--replace'],
  delete: ['flag', '-D', '--delete'],
  deleteAll: ['flag', '-d', '--delete-all'],
  patch: ['flag', '-P', '--patch'],
  mayCreate: ['flag', '-c', '--allow-create'],
  xml: ['value', '-X', '--xml-text'],
  local: ['flag', '-l', '--local'],
  sync: ['flag', '-s', '--sync-call'],
  timeout: ['value', '-t', '--timeout'],
  scope: ['value', '-o', '--scope', '--obj_type'],
  xpath: ['value', '-A', '--xpath'],
  noChildren: ['flag', '-n', '--no-children'],
  nodePath: ['flag', '-e', '--node-path'],
  bump: ['flag', '-B', '--bump'],
  erase: ['flag', '-E', '--erase'],
  digest: ['flag', '-5', '--md5-sum', '-6', '--md5-sum-versioned'],
  upgrade: ['flag', '-u', '--upgrade'],
  empty: ['flag', '-a', '--empty'],
  force: ['flag', '-f', '--force'],
  verbose: ['flag', '-V', '--verbose'],
  cibText: ['value', '--cib-text'],
};

const linesOf = (xml: string): readonly string[] => xml.trimEnd().split('\n');

const editCodes: Readonly<Record<XmlEditProblem['code'], number>> = {
  unreadable: exitCodes.unreadable,
  invalid: exitCodes.invalidConfiguration,
  exists: exitCodes.exists,
  missing: exitCodes.noSuch,
};

export async function cibadmin(call: AgentCall, live: CommandContext): Promise<CommandOutput> {
  const read = readArguments(cibOptions, call.argv);
  if (!read.ok) return refuse(exitCodes.usage, read.error);
  const { options } = read.value;
  const text = (name: string): string | undefined => textOf(options, name);
  const given = withCibFile(live, text('cibText'));
  if (!given.ok) return refuse(exitCodes.unreadable, given.error);
  // Handlers look here whether they may act.
  const cib = withQuorum(given.value.cib, given.value.isQuorate);
  const action = (['create', 'modify', 'replace', 'delete'] as const).find((word) => options.has(word));
  const xml = text('xml');
  if (options.has('empty')) return success(...linesOf(exportCib(emptyCib)));
  if (options.has('upgrade')) {
    // Scripts upgrade before they write, and look at the exit status.
    if (options.has('force')) return success('Upgrade unnecessary: the configuration has no schema that gets old here');
    return refuse(exitCodes.unsafe, '--upgrade needs --force');
  }
  if (options.has('digest')) {
    if (xml === undefined) return refuse(exitCodes.usage, 'which XML? use -X, -x or -p');
    return digest(xml);
  }
  // Copies cannot differ here, so that there is no version to be raised. What it tells stays: whether the CIB can be written.
  if (options.has('bump')) return carryOut(live, undefined, 'cibadmin --bump', (before) => before);
  if (options.has('erase')) {
    if (!options.has('force'))
      return refuse(exitCodes.unsafe, '--erase needs --force: it deletes the whole configuration');
    const erased = (before: Cib): Cib => ({ ...before, configuration: emptyConfiguration });
    return carryOut(live, text('cibText') === undefined ? undefined : given.value.cib, 'cibadmin --erase', erased);
  }
  const path = text('xpath');
  const isAll = options.has('deleteAll');
  if (action === undefined && !options.has('patch') && !isAll) {
    const scope = text('scope');
    const shown = exportCib(withFencingAlias(cib));
    if (options.has('nodePath') && path !== undefined) return pathsOf(shown, path);
    return query(shown, path ?? (scope === undefined ? undefined : `//${scope}`), options.has('noChildren'));
  }
  const isFile = options.has('cibText');
  if (path !== undefined && xml === undefined && (action === 'delete' || isAll)) {
    if (isAll && !options.has('force')) return refuse(exitCodes.unsafe, '--delete-all needs --force');
    const edit = (before: Cib): Cib | CommandOutput =>
      editedAt(before, path, { action: isAll ? 'deleteAll' : 'delete' });
    return carryOut(live, isFile ? given.value.cib : undefined, `cibadmin --delete ${path}`, edit);
  }
  if (xml === undefined) return refuse(exitCodes.usage, 'which element? use --xml-text, --xml-file or --xml-pipe');
  if (action === undefined) return patch(given.value, xml, isFile);
  const edit: XmlEdit = { action, xml, section: text('scope'), mayCreate: options.has('mayCreate') };
  const warnings = new Set<string>();
  const how: Editing = { isForced: options.has('force'), warn: (text) => void warnings.add(`warning: ${text}`) };
  const output = await carryOut(live, isFile ? cib : undefined, `cibadmin --${action}`, (before) =>
    path === undefined || action === 'delete'
      ? edited(before, edit, how)
      : editedAt(before, path, { action, xml }, how),
  );
  return { ...output, errors: [...warnings, ...output.errors] };
}

interface Editing {
  readonly isForced: boolean;
  readonly warn: (text: string) => void;
}

const refuse = (code: number, message: string): CommandOutput => failure(code, `cibadmin: ${message}`);

/** Changes the cluster's CIB; of a copy in a file the answer is what it is to be. */
function carryOut(
  live: CommandContext,
  copy: Cib | undefined,
  command: string,
  edit: (before: Cib) => Cib | CommandOutput,
): CommandOutput | Promise<CommandOutput> {
  if (copy === undefined) return changeCib(live, command, edit);
  const after = edit(copy);
  if ('code' in after) return after;
  // A file never reaches admission control, but it must stay readable.
  const checked = checkChangedCib(copy, after);
  if (checked.ok) return success(...linesOf(exportCib(after)));
  return refuse(
    exitCodes.invalidConfiguration,
    checked.error.map(({ path, message }) => `${path}: ${message}`).join('; '),
  );
}

function edited(before: Cib, edit: XmlEdit, { isForced, warn }: Editing): Cib | CommandOutput {
  if (edit.action === 'modify' && versionBump.test(edit.xml)) return before;
  const whole = edit.action === 'replace' && wholeCib.test(edit.xml) ? importCib(edit.xml) : undefined;
  if (whole?.ok === true) {
    const { cib } = whole.value;
    if (isOlder(cib, before)) return refuse(exitCodes.old, 'the configuration has changed since that copy was made');
    const { refusal, warnings } = lossesOf(whole.value);
    if (refusal !== undefined && !isForced) return refuse(exitCodes.invalidConfiguration, refusal);
    for (const text of warnings) warn(text);
    return { ...before, configuration: cib.configuration };
  }
  const after = editCib(before, edit, warn);
  return after.ok ? after.value : refuse(editCodes[after.error.code], after.error.message);
}

function editedAt(before: Cib, path: string, edit: SelectedEdit, how?: Editing): Cib | CommandOutput {
  const parsed = parseXPath(path);
  if (!parsed.ok) return refuse(exitCodes.usage, parsed.error);
  const after = editSelected(before, parsed.value, edit, how?.warn);
  return after.ok ? after.value : refuse(editCodes[after.error.code], after.error.message);
}

/** Puppet raises the version after each commit, which is what `--bump` does. */
const versionBump = /^\s*<cib\s+(admin_epoch|epoch)=["']\1\+\+["']\s*\/>\s*$/;

/** Tools that change a copy of everything send everything back. */
const wholeCib = /^\s*(?:<\?xml[^>]*>\s*)?<cib[\s>]/;

/** By the versions of the configuration: the status changes all the time. */
const isOlder = ({ version: a }: Cib, { version: b }: Cib): boolean =>
  a.adminEpoch < b.adminEpoch || (a.adminEpoch === b.adminEpoch && a.epoch < b.epoch);

/** The same for the same content, however it is laid out: scripts compare two of them. */
function digest(xml: string): CommandOutput {
  const imported = importCib(xml);
  if (imported.ok) return success(cibDigest(imported.value.cib));
  return success(md5(xml.replaceAll(/>\s+</g, '><').trim()));
}

function query(xml: string, path: string | undefined, isBare: boolean): CommandOutput {
  if (path === undefined) return success(...linesOf(xml));
  const found = selectXml(xml, path, isBare);
  if (!found.ok) return refuse(exitCodes.usage, found.error);
  const [only, ...more] = found.value;
  if (only === undefined) return failure(exitCodes.noSuch, `nothing in the CIB fits ${path}`);
  return more.length === 0
    ? success(...linesOf(only))
    : success('<xpath-query>', ...found.value.flatMap(linesOf), '</xpath-query>');
}

function pathsOf(xml: string, path: string): CommandOutput {
  const found = selectPaths(xml, path);
  if (!found.ok) return refuse(exitCodes.usage, found.error);
  return found.value.length === 0
    ? failure(exitCodes.noSuch, `nothing in the CIB fits ${path}`)
    : success(...found.value);
}

const patchPattern = /^\s*<diff format="systole" change="([^"]*)"\/>\s*$/;

async function patch(context: CommandContext, xml: string, isFromText: boolean): Promise<CommandOutput> {
  const change = readPatch(xml);
  if (change === undefined) {
    return refuse(exitCodes.unreadable, 'only patches that crm_diff made here are understood');
  }
  const applied = applyChange(context.cib, change);
  if (!applied.ok) return refuse(exitCodes.old, 'the CIB has changed since');
  if (isFromText) return success(...linesOf(exportCib(applied.value)));
  if (change.edits.length === 0) return success();
  const answer = await context.request({ type: 'change', change, user: unnamedCaller, command: 'cibadmin --patch' });
  if (!answer.ok && answer.code === 'conflict') return failure(exitCodes.old, answer.message);
  return outputOf(answer);
}

function readPatch(xml: string): Change | undefined {
  const written = patchPattern.exec(xml)?.[1];
  if (written === undefined) return undefined;
  try {
    const checked = checkRequest<ChangeRequest>('change', {
      change: JSON.parse(decodeURIComponent(written)) as unknown,
    });
    return checked.ok ? checked.value.change : undefined;
  } catch {
    return undefined; // cut short on its way
  }
}

export const diffOptions: OptionTable = {
  original: ['value', '-o', '--original', '-O', '--original-string'],
  new: ['value', '-n', '--new', '-N', '--new-string'],
  noVersion: ['flag', '-u', '--no-version'],
};

export function crmDiff(call: AgentCall): CommandOutput {
  const read = readArguments(diffOptions, call.argv);
  if (!read.ok) return failure(exitCodes.usage, `crm_diff: ${read.error}`);
  const { options } = read.value;
  const [before, after] = ['original', 'new'].map((name) => importCib(String(options.get(name) ?? '')));
  if (before?.ok !== true || after?.ok !== true) return failure(exitCodes.unreadable, 'crm_diff: two CIBs are needed');
  // The patch would otherwise lack the invalid value, and mean something else.
  const { refusal } = lossesOf(after.value, before.value);
  if (refusal !== undefined) return failure(exitCodes.invalidConfiguration, `crm_diff: ${refusal}`);
  const change = diff(before.value.cib, after.value.cib);
  const written = encodeURIComponent(JSON.stringify(change));
  // By the status callers see whether there is anything to send: with 0 they send nothing.
  const code = change.edits.length === 0 ? exitCodes.ok : exitCodes.error;
  return { ...success(`<diff format="systole" change="${written}"/>`), code };
}
