/**
 * S6: an acknowledged change is in the CIB of every later quorate view, as long as at least one disk still has it.
 *
 * The law does not cover:
 * - a change that one node of a `two_node` cluster acknowledged alone, if the other then fenced it, was told to proceed, or
 *   made changes too and had not been fenced (split brain). A node that should have waited (`wait_for_all`) is no excuse;
 * - a change that has been lost from every voter's disk that had it, because no quorum waits for a node without a vote;
 * - a change that only a retired node has, once the operator tells the others to continue without that node;
 * - with a quorum device, the changes that a node lacks after `quorum proceed`, or after its clone has been quorate in its
 *   place in views that the device never recorded (`docs/design/decisions/0015-acknowledged-alone.md`).
 *
 * An override ends when all nodes have met again.
 */
import type { Cib } from '@systole/cib';
import { nodeIdOf } from '@systole/kernel';
import { type ClusterSettings, hasDevice } from '../../plan/settings.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import { firstCopy, isCopy, machineName } from '../../world/machines/machine-names.ts';
import type { Law, TrueWorld } from '../shared/law.ts';
import { type LastReport, LastReports } from '../shared/last-reports.ts';

interface Acknowledged {
  readonly marker: string;
  readonly view: number;
  readonly at: number;
  /** The view's only voter, and whether it had fenced its partner. */
  readonly alone: { readonly voter: number; readonly hasFenced: boolean } | undefined;
}

interface LoneVoter {
  readonly view: number;
  readonly hasFenced: boolean;
  readonly hasChanged: boolean;
}

/** Adds what this event shows about a voter that holds quorum alone. */
function loneVoterAfter(before: LoneVoter | undefined, event: WorldEvent, view: number): LoneVoter {
  const seen = event.type === 'seen' ? event.seen : undefined;
  const sent = seen?.part === 'crm' && seen.effect.type === 'send' ? seen.effect.message : undefined;
  return {
    view,
    hasFenced:
      before?.hasFenced === true || (sent?.type === 'fenced' && sent.action !== 'on' && /^n\d+$/.test(sent.target)),
    hasChanged: before?.hasChanged === true || seen?.effect.type === 'storeDurable',
  };
}

/** Number of most recent acknowledged changes that are checked. */
const TRACKED_MAX = 20;
/**
 * The background client keeps the latest 40 markers in the CIB. A marker followed by this many newer ones may have been
 * evicted.
 */
const PUSHED_OUT = 30;

const numberOf = (marker: string): number => Number(marker.slice(1));

/** A member may have no vote, such as one that is added during a split brain in two-node mode. */
function votersIn({ machine, members }: LastReport, world: TrueWorld): readonly number[] {
  const voters = world.votersOf(machine);
  return voters === undefined
    ? members
    : voters
        .entries()
        .flatMap(([name, votes]) => (votes > 0 ? [nodeIdOf(name)] : []))
        .filter((id) => members.includes(id))
        .toArray();
}

/** The operator tells nodes to continue without the missing ones, or has retired a node and may do so next. */
const overridesWait = (event: WorldEvent): boolean =>
  (event.type === 'roster' && event.step === 'abandoned') ||
  (event.type === 'fault' && event.fault.kind === 'operator' && event.fault.command.type === 'quorumProceed');

export function changesAreDurable(settings: ClusterSettings): Law {
  const lastReports = new LastReports();
  const cibs = new Map<number, Cib>();
  const checked = new Map<number, number>();
  let acknowledged: readonly Acknowledged[] = [];
  /** The previous event was about to destroy data on a disk. */
  let mustCheckDisks = false;
  /** When the device's record of who has the newest CIB was overridden. */
  let waivedAt: number | undefined;
  /**
   * Machines whose copies have been quorate, with the first such view. An entry is removed once the machine has met all
   * other nodes or the device has recorded that view.
   */
  const replaced = new Map<number, number>();
  /** With `two_node`: the voters that have held quorum alone since both last agreed on a CIB. */
  const wereAlone = new Map<number, LoneVoter>();
  const mayBeSuperseded = ({ alone }: Acknowledged): boolean =>
    alone !== undefined &&
    wereAlone
      .entries()
      .some(
        ([voter, { hasFenced, hasChanged }]) =>
          voter !== alone.voter && (overriddenAt !== undefined || hasFenced || (hasChanged && !alone.hasFenced)),
      );
  /** The nodes whose current daemon has had quorum by more than its own vote in two-node mode. */
  const hasWaited = new Set<number>();
  let overriddenAt: number | undefined;
  return {
    id: 'S6',
    statement: 'an acknowledged change is in the CIB of every later quorate view',
    see: (event, world) => {
      if (event.type === 'fault' && event.fault.kind === 'operator' && event.fault.command.type === 'quorumProceed')
        waivedAt = hasDevice(settings) ? world.now : undefined;
      if (event.type === 'seen' && event.seen.part === 'messaging') {
        const { effect } = event.seen;
        const decision = effect.type === 'quorum' ? effect.state.decision : undefined;
        if (decision?.ok === true && (decision.exclusive || decision.votes > 1))
          hasWaited.add(nodeIdOf(machineName(event.machine)));
      }
      if (event.type === 'daemonEnded') hasWaited.delete(nodeIdOf(machineName(event.machine)));
      if (overridesWait(event)) overriddenAt = world.now;
      const lastReport = lastReports.see(event, world.now);
      if (event.type === 'seen' && event.seen.part === 'crm' && event.seen.effect.type === 'cibChanged') {
        cibs.set(event.daemon, event.seen.effect.after);
      }
      if (event.type === 'seen' && event.seen.part === 'messaging' && event.seen.effect.type === 'viewActive') {
        for (const [machine, view] of replaced) if (world.notedView() >= view) replaced.delete(machine);
      }
      if (event.type === 'daemonEnded') cibs.delete(event.daemon);
      if (mustCheckDisks) acknowledged = acknowledged.filter(({ marker }) => world.isOnDisk(`"${marker}"`, 'voters'));
      // A machine's copy that is permanently powered off takes its disk with it.
      mustCheckDisks =
        (event.type === 'fault' && (event.fault.kind === 'diskLoss' || event.fault.kind === 'rot')) ||
        (event.type === 'roster' && event.step === 'abandoned') ||
        (event.type === 'daemonEnded' && isCopy(event.machine));
      if (event.type === 'acknowledged' && event.marker !== undefined) {
        const report = lastReports.all.find(({ machine }) => machine === event.machine);
        const view = report?.view?.number ?? 0;
        const [voter, ...others] = report === undefined ? [] : votersIn(report, world);
        const alone =
          voter === undefined || others.length > 0
            ? undefined
            : { voter, hasFenced: wereAlone.get(voter)?.hasFenced === true };
        acknowledged = [...acknowledged.slice(1 - TRACKED_MAX), { marker: event.marker, view, at: world.now, alone }];
        return undefined;
      }
      if (lastReport?.integrated === undefined || lastReport.quorum !== 'held') return undefined;
      const { daemon, machine, integrated, members } = lastReport;
      if (isCopy(machine)) replaced.set(machine - firstCopy, replaced.get(machine - firstCopy) ?? integrated.number);
      else if (members.length === settings.nodes) replaced.delete(machine);
      if (hasDevice(settings) && replaced.has(machine)) waivedAt = world.now;
      const metAt = members.length === settings.nodes ? lastReport.activeAt : 0;
      if (waivedAt !== undefined) {
        if (metAt <= waivedAt) return undefined;
        [waivedAt, acknowledged] = [undefined, []];
      }
      // A cluster that grows or shrinks to two nodes enters two-node mode by itself.
      const isTwoNode =
        settings.spares === undefined ? settings.quorum === 'twoNode' : lastReport.exclusiveAt === undefined;
      // Asking a daemon for its voters is slow, and matters only around two-node mode.
      const [voter = 0, ...otherVoters] = isTwoNode || wereAlone.size > 0 ? votersIn(lastReport, world) : members;
      const mayBeAlone = overriddenAt !== undefined || hasWaited.has(voter);
      if (isTwoNode && otherVoters.length === 0 && mayBeAlone)
        wereAlone.set(voter, loneVoterAfter(wereAlone.get(voter), event, integrated.number));
      if (wereAlone.size > 1) acknowledged = acknowledged.filter((change) => !mayBeSuperseded(change));
      // A node that resumes after a pause still reports the old view of both nodes.
      if (otherVoters.length > 0 && wereAlone.values().every(({ view }) => view < integrated.number)) wereAlone.clear();
      if (metAt > (overriddenAt ?? Infinity)) overriddenAt = undefined;
      const cib = cibs.get(daemon);
      if (cib === undefined || checked.get(daemon) === integrated.number) return undefined;
      checked.set(daemon, integrated.number);
      const present = cib.configuration.tags.map(({ id }) => id).filter((id) => /^m\d+$/.test(id));
      for (const { marker, view, at, alone } of acknowledged) {
        // The other side of a split brain receives the change only when the two merge.
        if (alone !== undefined && alone.voter !== voter && wereAlone.has(voter)) continue;
        // Consecutive views that are quorate through a device do not necessarily have increasing numbers.
        const isLater = view < integrated.number || (hasDevice(settings) && at < lastReport.activeAt);
        if (!isLater || present.includes(marker)) continue;
        const newer = present.filter((each) => numberOf(each) > numberOf(marker)).length;
        if (newer >= PUSHED_OUT) continue;
        return `change ${marker}, acknowledged in view ${view}, is missing at ${world.nameOf(machine)} in quorate view ${integrated.number}`;
      }
      return undefined;
    },
  };
}
