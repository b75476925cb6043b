/** Chooses and checks the servers of a new database, and has the daemons put them under the cluster's control. */
import { notSetUp } from '@systole/admission/lint/postgresql';
import type { StatusReport } from '@systole/api';
import { type Cib, type Configuration, clusterOption, diff, unconditionalValues } from '@systole/cib';
import { plannedChanges } from '@systole/diagnostics/decision/plan';
import { byCodeUnit, defined, listed } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { noSuch } from '@systole/language/text/suggest';
import { configOf } from '@systole/machine/postgresql/debian';
import { applying } from '@systole/procedures/driven-steps';
import { refused } from '@systole/procedures/run';
import type { CopySource } from '@systole/procedures/task';
import { checkStandby } from '@systole/services/postgresql/checks';
import { type Candidate, chooseNodes } from '@systole/services/postgresql/choose-nodes';
import { isAttributeOf, type NewPrimary, type NewStandby } from '@systole/services/steps/postgresql';
import { present } from '../../host/time-zone.ts';
import { admitLocally, overrideOf, printWarnings } from '../../shell/admission.ts';
import type { Context } from '../../shell/context.ts';
import { runDriven } from '../../shell/driven.ts';
import { UsageError } from '../../shell/failure.ts';
import { refuseIfHeldBack } from './await-role.ts';
import { attributeOf, memberOf, type Pair, pairsIn, seenFrom, setAttribute, setDataStatus } from './pair.ts';
import { askServer, askServers, enforce } from './preflight.ts';
import { idsFor, networksOf, type SetupOptions, withNewPair, withNodes } from './resources.ts';

export interface SetupRequest {
  readonly options: SetupOptions;
  /** The line for the status and the history. */
  readonly command: string;
  /** It comes from a stack file, so it means the same on every member, and an omitted option has its default. */
  readonly isDeclared: boolean;
  /** Even a dry run inspects the servers of a new pair, which starts a stopped one for a moment. */
  readonly mayInspect?: boolean;
  /** What the author has seen. The default is the configuration before the command waits for its turn. */
  readonly seen?: Configuration;
}

/** @throws SystoleError if an option names a node that is no member. */
export function membersFor({ configuration }: Cib, options: SetupOptions): readonly string[] {
  const members = configuration.nodes.filter(({ type = 'member' }) => type === 'member').map(({ name }) => name);
  if (members.length < 2) throw refused('the cluster has only one node; join a second one first');
  const unknown = [options['data-from'], ...(options.standby ?? [])].find(
    (node) => node !== undefined && !members.includes(node),
  );
  if (unknown !== undefined) throw noSuch('member', unknown, members);
  if (options.standby?.includes(options['data-from'] ?? '') === true)
    throw new UsageError('--data-from and --standby must name different nodes');
  return members.toSorted();
}

/** Only as many servers are inspected as the choice needs, because the inspection starts a stopped one. */
async function choose(context: Context, cib: Cib, report: StatusReport, { options, isDeclared }: SetupRequest) {
  const { cluster, standby: standbys, 'data-from': dataFrom } = options;
  const [, resource] = idsFor(options);
  const members = membersFor(cib, options);
  const pairs = pairsIn(new Draft(cib.configuration), cluster);
  const inspect = async (nodes: readonly string[]): Promise<readonly Candidate[]> => {
    const free = nodes.filter((node) => !pairs.some(({ self }) => self === node));
    const replies = await askServers(context, 'data', { resource, nodes: free, ...defined({ cluster }) });
    return replies.map(({ answer, ...reply }) => {
      const row = report.nodes.find(({ name }) => name === reply.node);
      return {
        ...answer,
        ...defined(reply),
        node: reply.node,
        isHeldBack: row?.standby === true || row?.maintenance === true,
      };
    });
  };
  const taken = pairs.filter(({ self }) => [dataFrom, ...(standbys ?? [])].includes(self));
  const [used] = members.length - new Set(pairs.map(({ self }) => self)).size < 2 ? pairs : taken;
  if (used !== undefined)
    throw refused(
      `the servers on ${listed(used.nodes)} belong to ${used.clone}; select ${cluster === undefined ? '' : 'other nodes or '}another database cluster with --cluster`,
    );
  const withStatus = (status: string) =>
    cib.configuration.nodes.find(
      ({ attributes }) => unconditionalValues(attributes).get(`${resource}-data-status`) === status,
    );
  const former = (withStatus('LATEST') ?? withStatus('FORCED') ?? withStatus('STREAMING|SYNC'))?.name;
  const preferred = isDeclared ? undefined : report.node;
  const likely = standbys === undefined ? undefined : (dataFrom ?? preferred);
  const first = likely === undefined ? [] : await inspect([...new Set([likely, former ?? likely])]);
  const isClear = first.some(
    ({ node, server }) => standbys?.includes(node) !== true && (node === dataFrom || Boolean(server?.contents.length)),
  );
  const candidates = isClear ? first : await inspect(members);
  return chooseNodes(candidates, { dataFrom, standbys, former, preferred });
}

/** The server is stopped only if the cluster will start it again. */
function refuseUnlessItWouldStart(after: Cib, { primitive, self }: Pair): void {
  // With a promotion score from an earlier attempt, the plan lists the start as a promotion.
  const isStarted = plannedChanges(after, present()).some(
    ({ change, rsc, to }) =>
      (change === 'start' || change === 'promote') && rsc?.split(':')[0] === primitive.id && to === self,
  );
  if (!isStarted)
    throw refused(
      `the cluster would not start PostgreSQL on ${self}, so nothing was changed. It needs quorum and a fence device, ` +
        'and the node must not be in standby or maintenance mode; see "systole status".',
    );
}

/** Checks the server on the pair's node `self`, which has no copy yet or is not allowed to run it. */
async function planStandby(context: Context, cib: Cib, pair: Pair, source: CopySource): Promise<NewStandby> {
  const { self, peer, server } = pair;
  const { before, ...facts } = await askServer(context, 'standby', pair, { tablespaces: source.tablespaces });
  const known = pairsIn(new Draft(cib.configuration)).find(({ clone }) => clone === pair.clone)?.nodes ?? [];
  const isNew = !known.includes(self);
  const draft = isNew
    ? withNodes(cib.configuration, pair, [...known, self].toSorted(byCodeUnit))
    : new Draft(cib.configuration);
  const ban = notSetUp(pair.clone, self);
  const isBanned = draft.find(ban) !== undefined;
  const isReplaced = !before.hasAgentState && attributeOf(draft, pair, self, 'data-status') === 'DISCONNECT';
  const copied = isReplaced ? facts : { ...facts, contents: [], freeBytes: Infinity };
  enforce(context, self, checkStandby({ ...copied, data: server.data, primary: peer, primaryBytes: source.bytes }));
  if (isBanned) draft.remove([ban]);
  if (isReplaced) setDataStatus(draft, pair, self, 'REJOIN');
  return {
    node: self,
    server: {
      ...memberOf(pair),
      // Without the ban, a running server may be the cluster's, which only the cluster may stop.
      before: { ...before, isRunning: (isNew || isBanned) && before.isRunning },
      startedAt: Date.now(),
      isReplaced,
    },
    change: diff(cib, { ...cib, configuration: draft.finish() }),
  };
}

/** The change of each standby applies after those before it. @param pair As seen from its primary. */
export async function planStandbys(
  context: Context,
  cib: Cib,
  [pair, nodes]: readonly [Pair, readonly string[]],
  source: CopySource,
): Promise<readonly NewStandby[]> {
  const [node, ...rest] = nodes;
  if (node === undefined) return [];
  const first = await planStandby(context, cib, seenFrom(pair, node), source);
  return [first, ...(await planStandbys(context, applying(first.change)(cib), [pair, rest], source))];
}

export function announceRules(context: Context, rules: readonly string[]): void {
  for (const rule of rules) {
    const [type, databases, users, network] = rule.split(' ');
    const from = network === 'samenet' ? 'directly connected networks' : network;
    const how = type === 'hostssl' ? 'over TLS only' : 'also unencrypted ones';
    if (databases === 'all' && users === 'all')
      context.remark(
        `the server now accepts password logins from ${from}, ${how}, except the superuser's; see pg_hba.conf`,
      );
  }
}

/** @returns the pair as seen from its primary. */
export async function createPair(
  context: Context,
  cib: Cib,
  report: StatusReport,
  request: SetupRequest,
): Promise<Pair> {
  const { options, command } = request;
  const { primary, standbys, server } = await choose(context, cib, report, request);
  const draft = withNewPair(new Draft(cib.configuration), [primary, ...standbys], options, server.recipe);
  const [clone, resource, address] = idsFor(options);
  const pair = pairsIn(draft).find((one) => one.clone === clone && one.self === primary);
  if (pair?.server.config !== configOf(server.cluster))
    throw new Error('the recipe has created no PostgreSQL resource');
  refuseUnlessItWouldStart({ ...cib, configuration: draft.finish() }, pair);
  for (const node of standbys) refuseIfHeldBack(report, draft, pair, node);
  if (!clusterOption(cib.configuration, 'fencing-enabled'))
    context.remark('warning: fencing is disabled, so a split brain can leave two primaries');

  const { verdict, source, opensAddresses, ...facts } = await askServer(context, 'primary', pair, networksOf(options));
  enforce(context, primary, verdict);
  setDataStatus(draft, pair, primary, 'FORCED');
  for (const node of standbys) setDataStatus(draft, pair, node, 'DISCONNECT');
  if (options.strict === true) setAttribute(draft, pair, primary, 'setup-strict', 'true');
  const after = { ...cib, configuration: draft.finish() };
  const [standby, ...further] = await planStandbys(context, after, [pair, standbys], source);
  // The daemon would refuse the same, but only after the server has been stopped.
  printWarnings(context, await admitLocally(cib, after, overrideOf(context)));
  if (context.options.isDryRun) return pair;

  const existing = unconditionalValues(cib.configuration.options);
  const input: NewPrimary = {
    node: primary,
    ...defined({ standby }),
    further,
    server: { ...memberOf(pair), ...facts },
    clone,
    address,
    change: diff(cib, after),
    properties: [...unconditionalValues(after.configuration.options).keys()].filter((name) => !existing.has(name)),
    attributes: Object.fromEntries(
      cib.configuration.nodes.map(({ name, attributes }) => [
        name,
        Object.fromEntries([...unconditionalValues(attributes)].filter(([key]) => isAttributeOf(resource, key))),
      ]),
    ),
  };
  context.remark(
    `setting up PostgreSQL ${server.cluster} with the data on ${primary}, and ${standbys.length === 1 ? 'a standby' : 'standbys'} on ${listed(standbys)}`,
  );
  await runDriven(context, { kind: 'postgresql-primary', node: primary, command }, input);
  if (opensAddresses) context.remark("the server now listens on all addresses (listen_addresses = '*')");
  announceRules(context, facts.rules);
  return pair;
}
