/**
 * `--drain`: takes an online node out of the cluster from another node. The resources move while the node is still a
 * member, so the outage is that of a planned move.
 */
import { type Loss, type ResourceRow, witnessTest } from '@systole/api';
import { isFenceDevice } from '@systole/api/resource-rows';
import { parseBoolean } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft';
import { setNodeAttribute } from '@systole/language/edits/edits';
import { nodeItem } from '@systole/language/edits/find';
import { readValue } from '@systole/language/values';
import { call, type ClusterSettings, type Observation, type Steps } from './host.ts';
import { isOnline, refused, type Run, type StepOptions } from './run.ts';

export interface DrainPlan {
  /** The resources that have to move. */
  readonly resources: readonly string[];
  /** Whether the other nodes keep quorum only if the node's vote is taken away first. */
  readonly needsVote: boolean;
}

/** Keeps the stored procedure small. Further services are not watched. */
const watchedMax = 100;

/** Whether these nodes are a pair in which neither could have quorum alone. */
export function lacksTieRule({ quorum }: ClusterSettings, members: readonly { readonly votes: number }[]): boolean {
  const voters = members.filter(({ votes }) => votes > 0);
  const isEvenPair = voters.length === 2 && voters.every(({ votes }) => votes === 1);
  return isEvenPair && quorum.tieRule === undefined && quorum.device === undefined;
}

/** Puts a node in standby as part of a step, unless it already is. */
export function standbyOf({ cib }: Observation, node: string): StepOptions {
  const standby = readValue(nodeItem(new Draft(cib.configuration), node), 'attributes', 'standby');
  if (parseBoolean(standby ?? '') === true) return {};
  return { fields: { restoresOnline: true }, edit: (draft) => setNodeAttribute(draft, [node], 'standby', 'on') };
}

const runningOn = ({ status }: Observation, node: string): readonly ResourceRow[] =>
  status.resources.filter(({ role, nodes }) => role !== 'Stopped' && nodes.includes(node));

const listed = (rows: readonly ResourceRow[]): string => [...new Set(rows.map(({ id }) => id))].join(', ');

const untilIdle = (run: Run): Steps<Observation> =>
  run.until('the cluster to become idle', ({ isIdle, status }) => isIdle && status.quorate);

/** The prediction needs an idle cluster. It is undefined if the node has left. */
function* predict(run: Run, node: string): Steps<{ readonly seen: Observation; readonly loss?: Loss }> {
  for (;;) {
    const seen = yield* untilIdle(run);
    if (!isOnline(seen, node)) return { seen };
    const loss = yield* call('assess', node);
    if (typeof loss !== 'string') return { seen, loss };
    const { cib, isIdle } = yield* run.observe();
    if (isIdle && cib.version.updates === seen.cib.version.updates)
      throw refused(`cannot tell whether the cluster can run without ${node}: ${loss}`);
  }
}

/** @throws SystoleError if the node cannot be drained now without an outage. */
export function* planDrain(run: Run, node: string): Steps<DrainPlan> {
  if ((yield* run.observe()).status.node === node) throw refused(`this is ${node}; run the command on another node`);
  const { seen, loss } = yield* predict(run, node);
  if (loss === undefined) return { resources: [], needsVote: false };
  const running = runningOn(seen, node);
  const held = running.filter(({ managed, flags }) => !managed || flags.includes('blocked'));
  if (held.length > 0)
    throw refused(
      `cannot move ${listed(held)} off ${node}: end the maintenance, and manage or clean up these resources first`,
    );
  const stranded = loss.problems.find(({ kind }) => kind === 'placement');
  if (stranded !== undefined && !run.options.isForced)
    throw refused(`without ${node}, ${stranded.text}; ${stranded.fix}. To drain it anyway, use --force`);
  const { settings } = seen;
  const needsVote = loss.problems.some(({ kind }) => kind === 'quorum') || lacksTieRule(settings, settings.members);
  const offline = settings.members.filter((member) => !member.isOnline).map(({ name }) => name);
  if (needsVote && offline.length > 0)
    throw refused(`without ${node}, the cluster would lose quorum; start or remove ${offline.join(', ')} first`);
  if (needsVote) yield* run.changeSettings({ type: 'setQuorum', settings: { votes: { [node]: 0 } } }, true);
  else yield* testWitness(run, settings, node);
  return { resources: running.map(({ id }) => id), needsVote };
}

/** The periodic test of a witness may be half a minute old, so it is repeated if the other nodes will need the vote. */
function* testWitness(run: Run, { members, quorum }: ClusterSettings, node: string): Steps {
  const sum = (some: typeof members): number => some.reduce((total, { votes }) => total + votes, 0);
  const staying = members.filter((member) => member.isOnline && member.name !== node);
  if (quorum.idleWitnessVotes === undefined || 2 * sum(staying) > sum(members) + quorum.idleWitnessVotes) return;
  try {
    yield* run.changeSettings(witnessTest, true);
  } catch (error) {
    if (!(error instanceof SystoleError) || error.code !== 'refused') throw error;
    throw refused(`without ${node}, quorum depends on the witness: ${error.message}`);
  }
}

/** Needs the turn. The plan is made again before the node stops, because moving the resources can take minutes. */
export function* drain(run: Run, node: string): Steps {
  yield* moveResources(run, node);
  const { needsVote } = yield* planDrain(run, node);
  const seen = yield* run.observe();
  if (needsVote) {
    const restoresVotes = seen.settings.members.find(({ name }) => name === node)?.votes ?? 1;
    yield* run.step(`taking away the vote of ${node}`, { fields: { restoresVotes } });
    yield* run.setVotes(node, 0);
  }
  yield* run.step(`stopping the daemon on ${node}`);
  if (isOnline(yield* run.observe(), node)) yield* call('shutDown', node);
  yield* run.until(
    `${node} to shut down`,
    ({ settings, isIdle }) => isIdle && !settings.members.some((member) => member.name === node && member.isOnline),
  );
}

function* moveResources(run: Run, node: string): Steps {
  const before = yield* run.observe();
  // A fence device may be allowed to run only on this node.
  const services = runningOn(before, node).filter((row) => !isFenceDevice(row));
  const watched = services.slice(0, watchedMax).map(({ rsc }) => rsc);
  // The node's daemon watches these too, in case this command is killed (`failed-drain.ts` in `crm`).
  const data = {
    services: watched.join(' '),
    ...run.procedure?.data,
    ...(run.options.isForced ? { services: '' } : {}),
  };
  const { fields, ...standby } = standbyOf(before, node);
  yield* run.step(`moving resources off ${node}`, { ...standby, fields: { ...fields, data }, isLong: true });
  const seen = yield* run.until(`the resources to move off ${node}`, ({ isIdle, status }) => isIdle && status.quorate);
  const left = isOnline(seen, node) ? runningOn(seen, node) : [];
  if (left.length > 0) throw refused(`${listed(left)} did not stop on ${node}; for the cause, run: systole status`);
  const { resources } = seen.status;
  const stopped = resources.filter(
    ({ rsc, flags }) =>
      data.services.split(' ').includes(rsc) &&
      !flags.includes('disabled') &&
      !resources.some((row) => row.rsc === rsc && row.nodes.length > 0),
  );
  if (stopped.length > 0)
    throw refused(`${listed(stopped)} did not start on another node; for the cause, run: systole status`);
}
