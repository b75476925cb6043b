/** Takes over the copies of a service that were running or enabled outside the cluster, and restores them in a rollback. */
import type { ServiceAction as Order, ServiceSurveyRequest } from '@systole/api';
import { done } from '@systole/procedures/driven-steps';
import { byText } from '../by-text.ts';
import type { ServiceAction, ServiceDecision, ServiceRound, ServiceStep } from './memory.ts';

/** How long a slow node may take to inspect a unit. */
const inspectionMs = 20_000;

/** A unit or a Compose project, as it was found before the procedure. */
export interface OutsideCopies {
  readonly target: ServiceSurveyRequest;
  readonly running: readonly string[];
  /** The nodes on which it starts at boot. */
  readonly enabled: readonly string[];
  /** The nodes on which a failed attempt must leave nothing behind. */
  readonly unused: readonly string[];
  /** The problems of its installation that the operator has accepted. */
  readonly problems: readonly string[];
}

/** How long a rollback waits for a node that is offline, if the service does not depend on it. */
const absenceMs = 30_000;

export const labelOf = ({ target }: OutsideCopies): string => target.unit ?? target.compose ?? target.name;

const isOnline = ({ state }: ServiceRound, node: string): boolean => state.nodeByName.get(node)?.isOnline === true;

interface Ordered {
  readonly problems: readonly string[];
  readonly offline: readonly string[];
}

/** Gives an order to those nodes that are online, and repeats it to one that has not responded. */
function order(
  round: ServiceRound,
  { target }: OutsideCopies,
  action: Order,
  nodes: readonly string[],
): Ordered | Extract<ServiceDecision, { request: unknown }> {
  const surveys = (round.reply?.surveys ?? []).filter(({ node }) => nodes.includes(node));
  const silent = nodes.filter((node) => !surveys.some((one) => one.node === node));
  const orders = silent.filter((node) => isOnline(round, node)).map((node) => ({ node, action }));
  if (orders.length > 0 || surveys.some(({ isBusy }) => isBusy))
    return { request: { type: 'survey', survey: { ...target, orders } } };
  return { problems: byText(surveys, ({ actionProblem }) => [actionProblem ?? []].flat()), offline: silent };
}

const problemsIn = ({ problems, offline }: Ordered): readonly string[] => [
  ...problems,
  ...(offline.length === 0 ? [] : [`on ${offline.join(', ')}: the node is offline`]),
];

/**
 * An order in a rollback. Its failure is a warning, because the other actions do not rely on it. It waits for a node that is
 * offline for as long as `keepsWaiting` holds.
 */
function undoing(
  copies: OutsideCopies,
  [action, nodes]: readonly [Order, readonly string[]],
  [text, failure]: readonly [string, string],
  keepsWaiting: (round: ServiceRound, offline: readonly string[]) => boolean,
): readonly ServiceAction[] {
  const decide = (round: ServiceRound): ServiceDecision => {
    const result = order(round, copies, action, nodes);
    if ('request' in result) return result;
    if (result.offline.length > 0 && keepsWaiting(round, result.offline)) return undefined;
    // A reboot resets a unit too.
    const problems = action === 'reset' ? result.problems : problemsIn(result);
    return { ...done, warnings: problems.map((problem) => `${labelOf(copies)} ${failure} ${problem}`) };
  };
  return nodes.length === 0 ? [] : [{ text: `${text} ${labelOf(copies)} on ${nodes.join(', ')}`, decide }];
}

const briefly = ({ lasted }: ServiceRound): boolean => lasted('offline') < absenceMs;

/**
 * Returns the copies to the state in which they were found. Each order is harmless if its step was never reached, and a node
 * that has rebooted in between needs all of them.
 */
export const restoring = (all: readonly OutsideCopies[]): readonly ServiceAction[] => [
  ...all.flatMap((copies) =>
    // If the only copies were on nodes that are offline, nothing else would ever start the service again.
    undoing(
      copies,
      ['restore', copies.running],
      ['starting', 'was not started again'],
      (round, offline) => offline.length === copies.running.length || briefly(round),
    ),
  ),
  ...all.flatMap((copies) =>
    undoing(copies, ['enable', copies.enabled], ['enabling', 'was not enabled again'], briefly),
  ),
  ...all.flatMap((copies) => undoing(copies, ['reset', copies.unused], ['resetting', 'was not reset'], () => false)),
];

export function stopping(copies: OutsideCopies, timeoutMs: number): readonly ServiceStep[] {
  const decide = (round: ServiceRound): ServiceDecision => {
    const result = order(round, copies, 'stop', copies.running);
    if ('request' in result) return result;
    const lines = problemsIn(result).map((problem) => `\n  ${problem}`);
    return lines.length === 0 ? done : { cause: `cannot stop the running copies:${lines.join('')}` };
  };
  const text = `stopping ${labelOf(copies)} on ${copies.running.join(', ')}`;
  return copies.running.length === 0 ? [] : [{ text, decide, timeoutMs }];
}

export function disabling(copies: OutsideCopies): readonly ServiceStep[] {
  const { target, enabled } = copies;
  const unit = labelOf(copies);
  const disable = (round: ServiceRound): ServiceDecision => {
    const result = order(round, copies, 'disable', enabled);
    if ('request' in result) return result;
    // That node would start a second copy when it boots.
    if (result.offline.length > 0)
      return { cause: `cannot disable ${unit} on ${result.offline.join(', ')}: the node is offline` };
    return { ...done, warnings: problemsIn(result).map((problem) => `${unit} is still enabled ${problem}`) };
  };
  const verify = ({ reply, lasted }: ServiceRound): ServiceDecision => {
    const survey = { request: { type: 'survey', survey: { ...target, isFull: true } } } as const;
    if (reply?.surveys === undefined) return survey;
    const problems = byText(reply.surveys, ({ installation }) =>
      (installation?.problems ?? []).filter((problem) => !copies.problems.includes(problem)),
    );
    const slow = reply.surveys.filter(({ isInspecting }) => isInspecting).map(({ node }) => node);
    if (problems.length === 0 && slow.length === 0) return done;
    if (problems.length === 0)
      return lasted('inspecting') < inspectionMs
        ? survey
        : { ...done, warnings: [`${slow.join(', ')} did not confirm in time that ${unit} can still be started`] };
    const text =
      `${target.name} cannot be restarted or moved since ${unit} was disabled:${problems.map((one) => `\n  ${one}`).join('')}\n` +
      'Install the unit file again without enabling it (systemctl link FILE).';
    return { cause: text };
  };
  if (enabled.length === 0) return [];
  return [
    { text: `disabling ${unit} on ${enabled.join(', ')}`, decide: disable },
    { text: `checking ${unit} again`, decide: verify },
  ];
}
