/** `systole service add`: checks the nodes, creates a service from a recipe, and rolls back if it does not start. */
import process from 'node:process';
import {
  allPrimitives,
  type Cib,
  clusterOption,
  type Configuration,
  emptyConfiguration,
  recoveryClass,
  unconditionalValues,
} from '@systole/cib';
import { ownUnit } from '@systole/diagnostics/findings/service-units';
import { slowStop, stopLimit, stopLimitNote } from '@systole/diagnostics/lint/stop-limit';
import { defined, formatDiagnostic, sh, SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { moveResource } from '@systole/language/edits/placement';
import { fromConfiguration } from '@systole/language/model/items';
import { printItems } from '@systole/language/print/print';
import { operationTimeouts, serviceNamed } from '@systole/procedures/service-parts';
import { fitted } from '../../recipes/fitted.ts';
import { admitLocally, overrideOf } from '../../shell/admission.ts';
import { commit, liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { interrupt, onInterrupt } from '../../shell/interrupt.ts';
import { withoutWaiting } from '../../shell/operations.ts';
import { definitionOf, differingConfiguration } from './definition.ts';
import { describeService, serviceRow } from './list.ts';
import { warnOfLocalData } from './local-data.ts';
import { order, survey } from './nodes.ts';
import { loopbackOnly, preflight, type SurveyedNode } from './preflight.ts';
import { stopAndDelete } from './remove.ts';
import { announce, indented, logAfter, withMessage } from './report.ts';
import { type NewService, readNewService } from './request.ts';
import { awaitStartup, isReachable } from './startup.ts';
import { aliasedUnit, disableUnit, nodesToDisable } from './unit-installation.ts';

/** For probes and the address, in addition to the service's own timeouts. */
const clusterMarginMs = 120_000;

/** The options that fix common causes of a failed start. */
const hints: readonly (readonly [RegExp, string])[] = [
  [/must stay in the foreground/, 'If the program starts a daemon, add --forking.'],
  [/not ready within/, 'If the service needs longer to warm up, raise --start-timeout. Otherwise, correct --check.'],
];

interface Plan {
  readonly service: NewService;
  readonly text: string;
  readonly nodes: readonly SurveyedNode[];
  /** The nodes on which a copy is running outside the cluster. */
  readonly running: readonly string[];
  readonly timeoutMs: number;
}

const refused = (message: string, details = {}): SystoleError => new SystoleError('refused', message, { details });

export async function add(given: Context, args: readonly string[]): Promise<void> {
  const context = withoutWaiting(given);
  const requested = readNewService(args);
  const cib = await liveCib(context);
  if (cib.header.hasQuorum !== true) throw new SystoleError('noQuorum', '"service add" requires quorum');
  const { service, nodes, unchecked } = await surveyWithoutAlias(context, requested, cib.configuration);
  const { name, unit, compose } = service.target;
  const text = definitionOf(service, nodes);
  const own = fitted(emptyConfiguration, name, text);
  if (isDefinedAs(cib.configuration, own, name))
    return given.answer(
      { service: name, changed: false },
      `${name} already exists with these settings; nothing to change`,
    );
  refuseDuplicates(cib.configuration, service);
  const after = { ...cib, configuration: fitted(cib.configuration, name, text) };
  await check(context, service, cib, nodes, unchecked);
  await remarkOnStopLimit(context, service, after.configuration);
  // The daemon would refuse the same, but only after the running copies have been stopped.
  await admitLocally(cib, after, overrideOf(context));

  const running = nodes.filter(({ installation }) => installation.isRunning).map(({ node }) => node);
  const enabled = unit === undefined ? [] : nodesToDisable(nodes).enabled;
  const steps = [
    ...(running.length === 0
      ? []
      : [`stop ${unit ?? compose} on ${running.join(', ')}, so that the cluster can start it`]),
    `create these resources:${indented(text.split('\n').map((line) => `  ${line}`))}`,
    ...(enabled.length === 0 ? [] : [`disable ${unit} on ${enabled.join(', ')}, so that it does not start at boot`]),
  ];
  if (context.options.isDryRun)
    return given.answer(
      { service: name, changed: true, text, stops: running, disables: enabled },
      `The command would:${indented(steps)}`,
    );
  announce(context, `The command will:${indented(steps)}`);
  const { startMs, stopMs } = operationTimeouts(own, name);
  await create(
    context,
    { service, text, nodes, running, timeoutMs: Math.max(startMs, stopMs) + clusterMarginMs },
    args,
  );
  given.committed = context.committed;
  await disableUnit(context, service, nodes, clusterMarginMs);
  // Only a running service shows which files it writes.
  if (service.options.stateless !== true)
    warnOfLocalData(context, service, (await survey(context, { ...service.target, isFull: true })).nodes);
  const row = serviceRow(serviceNamed((await context.client.cib()).configuration, name), await context.client.status());
  given.answer({ ...row, changed: true, text }, describeService(row));
}

async function surveyWithoutAlias(context: Context, requested: NewService, configuration: Configuration) {
  const found = await surveyNodes(context, requested);
  const { unit: given } = requested.target;
  const unit = given === undefined ? undefined : aliasedUnit(given, found.nodes, configuration);
  if (unit === undefined) return { service: requested, ...found };
  context.remark(
    `note: ${given} is an alias of ${unit}. Disabling the unit removes the alias, so use ${unit} from now on`,
  );
  const service = { ...requested, target: { ...requested.target, unit } };
  return { service, ...(await surveyNodes(context, service)) };
}

async function surveyNodes(context: Context, { target, ip, options }: NewService) {
  const status = await context.client.status();
  const members = status.nodes.filter(({ kind }) => kind === 'member');
  announce(context, `Checking ${members.map(({ name }) => name).join(', ')} …`);
  const found = await survey(context, { ...target, isFull: true, ...defined({ address: ip, url: options.check }) });
  const nodes = found.nodes.flatMap(({ installation, ...rest }) => (installation ? { ...rest, installation } : []));
  const unchecked = members.flatMap(({ name, maintenance }) => {
    if (maintenance === true) return `${name} is in maintenance`;
    if (nodes.some(({ node }) => node === name)) return [];
    return `${name} cannot be checked: ${found.missing.find(({ node }) => node === name)?.reason ?? 'it is offline'}`;
  });
  return { nodes, unchecked };
}

/** Whether the service exists as `wanted` defines it. @throws SystoleError if something else has its name. */
export function isDefinedAs(current: Configuration, wanted: Configuration, name: string): boolean {
  const draft = new Draft(current);
  const items = fromConfiguration(wanted);
  const found = items.flatMap(({ id }) => draft.find(id) ?? []);
  if (found[0] === undefined) return false;
  if (printItems(found) === printItems(items)) return true;
  // Releases up to 0.6.0 did not write the attribute, which matters only if the service inherits another value.
  const isExclusive = items.every(({ id }) => recoveryClass(current, id) === 'exclusive');
  if (isExclusive && printItems(found) === printItems(items).replace(' allow-duplicates=false', '')) return true;
  const taken = draft.find(name)?.id ?? found[0].id;
  throw refused(
    `${taken} already exists with other settings. Choose another name, edit it (${sh`systole configure edit ${taken}`}), or remove it first (${sh`systole service remove ${name}`})`,
  );
}

function refuseDuplicates({ resources }: Configuration, { target: { unit, compose }, ip }: NewService): void {
  for (const { id, agent, parameters } of allPrimitives(resources)) {
    const values = unconditionalValues(parameters);
    const used = [agent && ownUnit(agent), values.get('ip'), agent?.type === 'compose' && values.get('directory')];
    const taken = [unit, ip, compose].find((one) => one !== undefined && used.includes(one));
    if (taken !== undefined) throw refused(`${taken} already belongs to the resource ${id}`);
  }
}

/** @throws SystoleError `refused` with all problems, unless the command is forced. */
async function check(
  context: Context,
  service: NewService,
  { configuration }: Cib,
  nodes: readonly SurveyedNode[],
  unchecked: readonly string[],
): Promise<void> {
  const { target, options } = service;
  if (clusterOption(configuration, 'maintenance-mode'))
    throw refused('the cluster is in maintenance mode, and starts nothing; run: systole maintenance off');
  const found = preflight(service, nodes);
  const warnings = [...found.warnings];
  const problems = [...unchecked, ...found.problems];
  if (options.stateless !== true && nodes.length + unchecked.length > 1) {
    if (clusterOption(configuration, 'fencing-enabled'))
      problems.push(...(await fencingProblems(context, service, nodes)));
    else warnings.push(`fencing is disabled, so ${target.name} can run twice if a node hangs or is cut off`);
  }
  const differing = options['standby-files'] === undefined ? differingConfiguration(nodes) : [];
  if (differing.length > 0) warnings.push(`these files differ between the nodes: ${differing.join(', ')}`);
  if (problems.length > 0 && !context.options.isForced)
    throw refused(`cannot add ${target.name}; nothing was changed:${indented(problems)}`, { problems });
  for (const text of [...problems, ...warnings]) context.remark(`warning: ${text}`);
  warnOfLocalData(context, service, nodes);
}

/** An explicit `--stop-timeout` is evidence that the service needs that long. A unit's timeout is usually systemd's default. */
async function remarkOnStopLimit(
  context: Context,
  { target: { name }, options, stopTimeoutMs = 0 }: NewService,
  configuration: Configuration,
): Promise<void> {
  const limit = options.stateless === true ? undefined : stopLimit(configuration, await context.client.status());
  if (limit === undefined) return;
  const slow = slowStop(name, stopTimeoutMs, 'may take', limit);
  const note = stopLimitNote(configuration, limit, (id) => id === name);
  if (slow !== undefined) context.remark(formatDiagnostic(slow));
  else if (note !== undefined) context.remark(`note: ${note}`);
}

async function fencingProblems(
  { client }: Context,
  { ip }: NewService,
  nodes: readonly SurveyedNode[],
): Promise<readonly string[]> {
  for (const { node } of nodes) {
    const { problem } = await client.listDevices({ target: node });
    if (problem === undefined) continue;
    const stateless = ip === undefined ? '' : 'If the service stores no data, add --stateless. Otherwise, ';
    return [
      `a service that runs on one node at a time needs fencing, but ${problem.text}.\n    → ${stateless}${problem.fix}`,
    ];
  }
  return [];
}

async function create(context: Context, plan: Plan, args: readonly string[]): Promise<void> {
  const { name } = plan.service.target;
  let isInterrupted = false;
  // A closed terminal or a timeout of the caller is handled like Ctrl-C.
  const onHangUp = (): void => {
    // The signal comes from both the kernel and the shell.
    if (!isInterrupted) interrupt();
  };
  const stopListening = onInterrupt(() => (isInterrupted = true));
  const throwIfInterrupted = (): void => {
    if (isInterrupted) throw new SystoleError('timedOut', 'interrupted');
  };
  process.on('SIGTERM', interrupt).on('SIGHUP', onHangUp);
  const progress = { mayExist: false };
  try {
    await start(context, plan, args, throwIfInterrupted, progress);
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    const log = await logAfter(context, name, error);
    announce(context, 'Rolling back …');
    const advice = hints
      .flatMap(([pattern, text]) =>
        pattern.test(error.message)
          ? `
${text}`
          : [],
      )
      .join('');
    throw withMessage(error, `${error.message}${log}${advice}\n${await rollBack(context, plan, progress.mayExist)}`);
  } finally {
    process.off('SIGTERM', interrupt).off('SIGHUP', onHangUp);
    stopListening();
  }
}

async function start(
  context: Context,
  { service, text, running, timeoutMs }: Plan,
  args: readonly string[],
  throwIfInterrupted: () => void,
  progress: { mayExist: boolean },
): Promise<void> {
  const { target, ip, port, options } = service;
  const { name } = target;
  const unstopped = await order(context, target, 'stop', running, timeoutMs);
  if (unstopped.length > 0) throw new SystoleError('failed', `cannot stop the running copies:${indented(unstopped)}`);
  const before = await survey(context, { name });
  const [cib, status] = [await liveCib(context), await context.client.status()];
  const draft = new Draft(fitted(cib.configuration, name, text));
  // The service stays where it was running, because its data may be there.
  const usable = running.filter((node) => status.nodes.some((row) => row.name === node && row.standby !== true));
  const node = usable.includes(status.node) ? status.node : usable[0];
  if (node !== undefined && options.stateless !== true) moveResource(draft, name, { node, at: [], isTemporary: true });
  const configuration = draft.finish();
  throwIfInterrupted();
  const shown = args.map((arg) => sh`${arg.replace(/^((?:--env=)?\w+=).*/, '$1***')}`);
  progress.mayExist = true;
  await commit(context, `service add ${shown.join(' ')}`, cib, { ...cib, configuration }).catch((error: unknown) => {
    // The resources of a concurrent command must not be rolled back.
    if (error instanceof SystoleError && error.code === 'conflict') progress.mayExist = false;
    throw error;
  });
  announce(context, `Starting ${name} …`);
  const parts = serviceNamed(configuration, name);
  const report = await awaitStartup(context, service, parts.ids, timeoutMs, throwIfInterrupted);
  if (ip === undefined) return;
  const holder = serviceRow(parts, report).activeNode;
  const [was, is] = [before, await survey(context, { name })].map(({ nodes }) =>
    nodes.find((one) => one.node === holder),
  );
  const local = was && is ? loopbackOnly(was, is) : [];
  const isLocal = local.some((one) => port === undefined || one.endsWith(`:${port}`));
  if (isLocal && !context.options.isForced)
    throw new SystoleError(
      'failed',
      `${name} listens only on ${local.join(', ')}, so clients cannot reach it at ${ip}. Make it listen on all addresses (0.0.0.0), or use --force`,
    );
  if (port !== undefined && !(await isReachable(ip, port)))
    context.remark(
      `warning: this node cannot connect to port ${port} of ${ip}; if clients use that port, check the firewall`,
    );
}

/** Returns a sentence about the result. */
async function rollBack(
  context: Context,
  { service: { target }, nodes, running, timeoutMs }: Plan,
  mayExist: boolean,
): Promise<string> {
  const { name, unit, compose } = target;
  const restart = running.length === 0 ? '' : `, and start ${unit ?? compose} again on ${running.join(', ')}`;
  try {
    const exists = new Draft((await context.client.cib()).configuration).find(name) !== undefined;
    if (exists && !mayExist) return `Another command has created ${name}.`;
    if (exists) await stopAndDelete(context, name, `service add ${name} (rolled back)`);
    const isNew = ({ node, installation }: SurveyedNode): boolean =>
      !running.includes(node) && (unit !== undefined || !installation.isSetUp);
    const problems = [
      ...(await order(context, target, 'restore', running, timeoutMs)),
      ...(await order(
        context,
        target,
        'reset',
        nodes.filter(isNew).map(({ node }) => node),
        timeoutMs,
      )),
    ];
    if (problems.length > 0)
      return `${name} was not added, but its previous state was not restored:${indented(problems)}`;
    return `${name} was not added${running.length === 0 ? '' : `, and ${unit ?? compose} was started again on ${running.join(', ')}`}.`;
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    return `The rollback is incomplete: ${error.message}\nTo finish it, run ${sh`systole service remove ${name}`}${restart}.`;
  }
}
