/**
 * `crm_diff` and `cibadmin --patch`, in Pacemaker's patch format.
 *
 * A patch without versions (`pcs` and `crm` send those) would overwrite a concurrent change unnoticed. Ours therefore also carry the
 * old values, in an attribute that Pacemaker ignores, and are refused if one of those has changed.
 */
import { type ChangeRequest, checkRequest } from '@systole/api';
import {
  applyChange,
  applyPatch,
  type Change,
  type Cib,
  diff,
  editCibTree,
  type Element,
  importCib,
  lossesOf,
  parseTree,
  patchChanges,
  writeXml,
  type XmlOutput,
} from '@systole/cib';
import { type CommandContext, type CommandOutput, exitCodes, failure, success } from '../call/command-context.ts';
import { type Call, defineProgram } from '../call/program.ts';
import { element } from '../call/result-xml.ts';
import { versionedDigest } from './digest.ts';
import { checkedEdit } from './edit-xml.ts';

const versionNames = ['admin_epoch', 'epoch', 'num_updates'] as const;

const options = {
  original: ['file', '-o', '--original'],
  originalText: ['value', '-O', '--original-string'],
  new: ['file', '-n', '--new'],
  newText: ['value', '-N', '--new-string'],
  patch: ['file', '-p', '--patch'],
  asCib: ['flag', '-c', '--cib'],
  noVersion: ['flag', '-u', '--no-version'],
  stdin: ['flag', '-s', '--stdin'],
} as const;

/** Exits with 1 if the documents differ, like `diff`. */
function runDiff({ args }: Call<keyof typeof options>): CommandOutput {
  const isPatch = args.has('patch');
  const [asCib, hasVersion] = [args.has('asCib'), !args.has('noVersion')];
  if (asCib && !hasVersion && !isPatch) return failure(exitCodes.usage, '--no-version cannot be combined with --cib');
  const [oldText = '', newText = ''] = [
    args.inOrder(['original', 'originalText']),
    args.inOrder(['new', 'newText', 'patch']),
  ].map((given) => given.at(-1)?.value);
  const [first, second] = [parseTree(oldText), parseTree(newText)];
  if (!first.ok) return failure(exitCodes.unreadable, `cannot parse the original XML: ${first.error.message}`);
  if (!second.ok)
    return failure(exitCodes.unreadable, `cannot parse the ${isPatch ? 'patch' : 'new XML'}: ${second.error.message}`);
  const [before, after] = [first.value, second.value];
  if (isPatch) {
    const problem =
      formatProblem(after) ??
      (asCib ? versionProblem(after, before.attributes, versionNames) : undefined) ??
      applyPatch(before, after);
    return problem === undefined ? success(writeXml(before).trimEnd()) : failure(exitCodes.old, problem);
  }

  for (const name of hasVersion ? [] : versionNames) {
    const value = before.attributes[name];
    if (value !== undefined) after.attributes[name] = value;
  }
  const changes = patchChanges(before, after);
  if (changes.length === 0) return success();
  const [oldCib, newCib] = hasVersion ? [] : [importCib(oldText), importCib(newText)];
  const cibs = oldCib?.ok === true && newCib?.ok === true ? ([oldCib.value, newCib.value] as const) : undefined;
  // A patch that drops an invalid value would mean something else. With versions, it is cibadmin that refuses the value.
  const isLossless = cibs !== undefined && lossesOf(cibs[1], cibs[0]).refusal === undefined;
  const expects = isLossless ? encodeURIComponent(JSON.stringify(diff(cibs[0].cib, cibs[1].cib))) : undefined;
  const versionOf = (name: string, { attributes }: Element): XmlOutput =>
    element(name, Object.fromEntries(versionNames.map((key) => [key, attributes[key] ?? '1'])));
  const version = hasVersion ? [element('version', {}, [versionOf('source', before), versionOf('target', after)])] : [];
  const patch = element('diff', { format: '2', digest: asCib ? versionedDigest(after) : undefined, change: expects }, [
    ...version,
    ...changes,
  ]);
  return { ...success(writeXml(patch).trimEnd()), code: exitCodes.error };
}

export const crmDiff = defineProgram({
  options,
  unsupported: { stdin: 'pass the documents with --original and --new' },
  run: runDiff,
});

const formatProblem = ({ name, attributes }: Element): string | undefined =>
  name === 'diff' && attributes['format'] === '2'
    ? undefined
    : 'this is not a patch in format 2; create it again with crm_diff';

function versionProblem(
  patch: Element,
  current: Readonly<Record<string, string>>,
  names: readonly string[],
): string | undefined {
  const source = patch.children.find(({ name }) => name === 'version')?.children.find(({ name }) => name === 'source');
  const isStale =
    source !== undefined && names.some((name) => Number(source.attributes[name] ?? 0) !== Number(current[name] ?? 0));
  return isStale ? 'the CIB has changed since this patch was created; create it again' : undefined;
}

/** The CIB after `cibadmin --patch`. */
export function patched(
  context: CommandContext,
  before: Cib,
  xml: string,
  warn: (text: string) => void,
): Cib | CommandOutput {
  const parsed = parseTree(xml);
  if (!parsed.ok) return failure(exitCodes.invalidConfiguration, parsed.error.message);
  const patch = parsed.value;
  const expected = expectedChange(patch);
  const applied = expected === undefined ? undefined : applyChange(before, expected);
  if (applied?.ok === false)
    return failure(exitCodes.old, 'the same part of the CIB has changed since this patch was created; create it again');
  // Earlier releases of crm_diff wrote only the attribute.
  if (applied !== undefined && patch.attributes['format'] === 'systole') return applied.value;
  const unreadable = formatProblem(patch);
  if (unreadable !== undefined) return failure(exitCodes.unreadable, unreadable);
  let stale: string | undefined;
  const result = editCibTree<never>(
    before,
    (root) => {
      // The status of a running cluster changes all the time, so num_updates is not compared.
      stale = versionProblem(patch, root.attributes, ['admin_epoch', 'epoch']) ?? applyPatch(root, patch);
      return undefined;
    },
    { warn },
  );
  return stale === undefined ? checkedEdit(context, before, result) : failure(exitCodes.old, stale);
}

function expectedChange({ attributes: { change } }: Element): Change | undefined {
  if (change === undefined) return undefined;
  try {
    const checked = checkRequest<ChangeRequest>('change', {
      change: JSON.parse(decodeURIComponent(change)) as unknown,
    });
    return checked.ok ? checked.value.change : undefined;
  } catch {
    return undefined; // without a readable attribute, the patch is applied like one of Pacemaker's
  }
}
