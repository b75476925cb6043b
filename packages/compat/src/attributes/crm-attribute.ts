/** `crm_attribute`, and `crm_master` and `crm_standby`, which are `crm_attribute` with a fixed attribute name. */
import { readClusterOptions, references, resourceIdOf, unconditionalValues } from '@systole/cib';
import { Arguments } from '../call/arguments.ts';
import {
  type CommandContext,
  type CommandOutput,
  exitCodes,
  failure,
  likeVersion,
  success,
} from '../call/command-context.ts';
import { type Call, defineProgram } from '../call/program.ts';
import { element } from '../call/result-xml.ts';
import { listOptions } from '../call/option-descriptions.ts';
import { findAt, isClusterSection, type Place, resolveNode, setsAt, writeAt, writeTransient } from './store.ts';

const options = {
  name: ['value', '-n', '--name', '--attr-name'],
  update: ['value', '-v', '--update', '--attr-value'],
  delete: ['flag', '-D', '--delete', '--delete-attr'],
  query: ['flag', '-G', '--query', '--get-value'],
  quiet: ['flag', '-q', '-Q', '--quiet'],
  node: ['value', '-N', '--node', '-U', '--uname', '--node-uname'],
  section: ['value', '-l', '--lifetime', '-t', '--type', '--scope'],
  setId: ['value', '-s', '--set-name'],
  pairId: ['value', '-i', '--id', '--attr-id'],
  default: ['value', '-d', '--default'],
  promotion: ['maybe', '-p', '--promotion', '--promotion-score'],
  utilization: ['flag', '-z', '--utilization'],
  pattern: ['value', '-P', '--pattern'],
  inhibit: ['flag', '-!', '--inhibit-policy-engine'],
} as const;

type Name = keyof typeof options;

const shared = { formats: ['xml'], ignored: { inhibit: 'every change is evaluated' } };

const sectionsByLifetime: Readonly<Record<string, string>> = { reboot: 'status', forever: 'nodes' };

function placeOf(call: Call<Name>, context: CommandContext): Place | CommandOutput {
  const { args } = call;
  const given =
    args.value('section')?.toLowerCase() ??
    (args.has('promotion') ? 'status' : args.has('node') ? 'nodes' : 'crm_config');
  const named = Object.hasOwn(sectionsByLifetime, given) ? (sectionsByLifetime[given] ?? given) : given;
  const section = args.has('utilization') ? 'utilization' : named;
  if (isClusterSection(section)) return { section };
  if (section !== 'status' && section !== 'nodes' && section !== 'utilization')
    return failure(
      exitCodes.usage,
      `unknown section "${given}"; --type is crm_config, rsc_defaults, op_defaults, nodes or status, and --lifetime is reboot or forever`,
    );
  const node = resolveNode(call, context, args.value('node'));
  return node === undefined
    ? failure(exitCodes.noSuch, `node ${args.value('node') ?? context.self} does not exist`)
    : { section, node };
}

/** Patterns come from any local user, so only those that cannot backtrack for long are compiled. */
function compilePattern(pattern: string): RegExp | CommandOutput {
  if (/\)[*+{]/.test(pattern) || (pattern.match(/[*+{]/g) ?? []).length > 3 || pattern.length > 200)
    return failure(exitCodes.usage, '--pattern is too complex: use at most three repetitions, and none of a group');
  const classes: Readonly<Record<string, string>> = {
    digit: '0-9',
    alpha: 'A-Za-z',
    alnum: 'A-Za-z0-9',
    lower: 'a-z',
    upper: 'A-Z',
  };
  try {
    return new RegExp(pattern.replaceAll(/\[:(\w+):\]/g, (whole, name: string) => classes[name] ?? whole));
  } catch (error) {
    return failure(exitCodes.usage, `--pattern: ${(error as Error).message}`);
  }
}

async function runAttribute(call: Call<Name>, context: CommandContext): Promise<CommandOutput> {
  const { args } = call;
  const isPromotion = args.last(['name', 'promotion']) === 'promotion';
  const resource = resourceIdOf(args.value('promotion') || call.instance);
  if (isPromotion && resource === '')
    return failure(exitCodes.usage, '--promotion requires a resource id outside of an agent');
  const name = isPromotion ? `master-${resource}` : args.value('name');
  const place = placeOf(call, context);
  if ('code' in place) return place;
  const pattern = args.has('pattern') ? compilePattern(args.value('pattern') ?? '') : undefined;
  if (pattern !== undefined && 'code' in pattern) return pattern;
  const action = args.last(['update', 'delete', 'query']) ?? 'query';
  const isQuiet = args.has('quiet');
  const [setId, pairId] = [args.value('setId'), args.value('pairId')];
  // The cluster keeps one set of transient attributes for each node, and assigns its ids itself.
  const address = place.section === 'status' && context.saveFile === undefined ? { name } : { name, setId, pairId };
  const matches = findAt(context.cib, place, pattern === undefined ? address : { name: undefined, setId })
    .map(({ pair }) => pair)
    .filter((pair) => pattern?.test(pair.name ?? '') !== false);

  if (action === 'query') {
    const effective =
      name === undefined || (setId ?? pairId ?? pattern) !== undefined
        ? undefined
        : effectiveValue(context, place, name, matches.length);
    const found =
      effective === undefined ? matches.filter(({ idRef }) => idRef === undefined) : [{ name, value: effective }];
    // As in Pacemaker, a pattern gets the default only if there is no attribute at all.
    const isEmpty = setsAt(context.cib, place).every(({ pairs }) => pairs.length === 0);
    const fallback = pattern === undefined || isEmpty ? args.value('default') : undefined;
    if (found.length === 0 && fallback === undefined)
      return failure(
        exitCodes.noSuch,
        ...(isQuiet
          ? []
          : [
              `attribute ${name ?? args.value('pattern') ?? ''} is not set${'node' in place ? ` on ${place.node}` : ''}`,
            ]),
      );
    const scope = place.section === 'utilization' ? 'nodes' : place.section;
    const host = found.length > 0 || place.section === 'crm_config' ? undefined : (args.value('node') ?? context.self);
    const rows = found.length === 0 ? [{ name: args.value('pattern') ?? name, value: fallback }] : found;
    const line = (row: (typeof rows)[number]): string =>
      `scope=${scope} ${pairId === undefined ? '' : `id=${pairId}`} ${row.name === undefined ? '' : `name=${row.name}`} value=${row.value ?? '(null)'}`;
    return {
      ...success(...rows.flatMap((row) => (isQuiet ? (row.value ?? []) : line(row)))),
      xml: rows.map((row) => element('attribute', { name: row.name, value: row.value ?? '', scope, id: pairId, host })),
    };
  }

  const value = action === 'update' ? args.value('update') : undefined;
  if (pattern !== undefined && place.section !== 'status')
    return failure(exitCodes.usage, '--pattern can change only attributes with --lifetime reboot');
  const names =
    pattern === undefined
      ? [name ?? (value === undefined || pairId === undefined ? undefined : (matches[0]?.name ?? pairId))]
      : matches.map((pair) => pair.name);
  if (!names.every((one) => one !== undefined)) return failure(exitCodes.usage, 'specify the attribute with --name');
  if (place.section === 'status' && context.saveFile === undefined)
    return writeTransient(context, place.node, names, value);
  const errors: string[] = [];
  for (const one of names) {
    const output = await writeAt(context, place, { ...address, name: one }, value);
    if (output.code !== exitCodes.ok) return output;
    errors.push(...output.errors);
  }
  if (value !== undefined || isQuiet) return { ...success(), errors };
  const scope = place.section === 'utilization' ? 'nodes' : place.section;
  const kind = 'node' in place ? 'attribute' : 'option';
  return success(
    ...matches.map(
      (pair) =>
        `Deleted ${scope} ${kind}: id=${pair.id ?? ''}${setId === undefined ? '' : ` set=${setId}`} name=${pair.name ?? ''}`,
    ),
  );
}

/** A value that is not simply that of a pair with this name. `matchCount` is the number of such pairs. */
function effectiveValue(context: CommandContext, place: Place, name: string, matchCount: number): string | undefined {
  if (matchCount > 1) return undefined;
  const { configuration } = context.cib;
  if (place.section === 'status') return undefined;
  if (place.section !== 'crm_config')
    return unconditionalValues(setsAt(context.cib, place), references(configuration)).get(name);
  // Both names of a renamed option give the value that the cluster uses.
  const configured = readClusterOptions(configuration).written(name);
  if (configured !== undefined || matchCount > 0 || context.saveFile !== undefined) return configured;
  // Pacemaker stores these two among the options. Puppet waits until dc-version is set.
  if (name === 'cluster-name') return context.status().cluster;
  return name === 'dc-version' && context.status().dc !== undefined ? `${likeVersion}-systole` : undefined;
}

export const crmAttribute = defineProgram({
  options: { ...options, listOptions: ['value', '--list-options'], all: ['flag', '--all'] },
  ...shared,
  ignored: { ...shared.ignored, all: '--list-options always lists all options' },
  run: (call, context) =>
    call.args.has('listOptions')
      ? listOptions(call.args.value('listOptions'), ['cluster'])
      : runAttribute(call as Call<Name>, context),
});

/** Runs `crm_attribute` with these options in front of the caller's. */
function runWith(
  defaults: Partial<Record<Name, string>>,
  call: Call<Name>,
  context: CommandContext,
): Promise<CommandOutput> {
  const first = Object.entries(defaults).map(([name, value]) => ({ name: name as Name, spelling: name, value }));
  const args = new Arguments([...first, ...call.args.inOrder(Object.keys(options) as Name[])], []);
  return runAttribute({ ...call, args }, context);
}

/** Unlike `crm_attribute --promotion`, `crm_master` writes a permanent attribute by default. */
export const crmMaster = defineProgram({
  options: { ...options, resource: ['value', '-r', '--resource'] },
  ...shared,
  run(call, context) {
    const resource = call.args.value('resource') ?? call.instance;
    if (resource === '') return failure(exitCodes.usage, 'specify the resource with --resource');
    return runWith({ promotion: resource, section: 'forever' }, call as Call<Name>, context);
  },
});

/** Without `--lifetime`, a query and a deletion cover both the permanent and the transient attribute. */
export const crmStandby = defineProgram({
  options,
  ...shared,
  async run(call, context) {
    const standby = (more: Partial<Record<Name, string>>): Promise<CommandOutput> =>
      runWith({ name: 'standby', ...more }, call, context);
    const action = call.args.last(['update', 'delete', 'query']) ?? 'query';
    const permanent = await standby({ section: 'forever' });
    if (call.args.has('section') || action === 'update') return permanent;
    if (action === 'query')
      return permanent.code === exitCodes.noSuch ? standby({ section: 'reboot', default: 'off' }) : permanent;
    if (permanent.code !== exitCodes.ok) return permanent;
    const transient = await standby({ section: 'reboot' });
    return { ...transient, out: [...permanent.out, ...transient.out] };
  },
});
