/** Findings about fencing that is pending, has failed or has recently completed. */
import type { FencingRow, NodeRow, StatusReport, StatusFinding } from '@systole/api';
import { byDevices, confirmedManually, declaredDown, isOnlyByWatchdog, sh } from '@systole/kernel';
import { formatSpan, formatTime } from '../text/time.ts';
import { certainlyOff, fenceAgain, fenceNow, forgetFencing, testDevice } from '@systole/language/edits/remedies';
import type { FindingFacts } from './facts.ts';

/**
 * How long the status shows why a node was fenced, unless `stonith cleanup` clears it first. The history keeps it
 * longer.
 */
export const causeRetentionMs = 24 * 3_600_000;

/** Names the requester of a fencing operation. Records use `te` for the cluster itself. */
const requester = ({ client }: FencingRow): string =>
  client === 'te' ? 'the cluster' : client === '' ? 'an unknown client' : client;

function describeFencing(row: FencingRow): string {
  const { action, startedAt, actsFrom, originator, cause } = row;
  const why = cause === undefined ? '' : `, because ${cause}`;
  const wait = actsFrom === undefined ? '' : `; delayed until ${formatTime(actsFrom)}`;
  return `fencing (${action}) is in progress, requested by ${requester(row)} on ${originator} at ${formatTime(startedAt)}${why}${wait}`;
}

/** Returns the most recent finished fencing operation for each node, ignoring cancelled ones. */
function newestOf({ fencing }: StatusReport): readonly FencingRow[] {
  const ended = fencing.filter(({ state, outcome }) => state !== 'pending' && outcome !== 'refused');
  return ended.filter((row, index) => ended.findIndex(({ target }) => target === row.target) === index);
}

/** Findings for a node that must be fenced, is being fenced, or is running but not allowed to join. */
export function absenceFindings(node: NodeRow, report: StatusReport, facts: FindingFacts): readonly StatusFinding[] {
  const { name, state, unclean = false, keptOutMs, release } = node;
  const about = { node: name };
  const action = facts.keepsFencedOff === true ? 'off' : 'reboot';
  const pending = report.fencing.find((row) => row.target === name && row.state === 'pending');
  const since = facts.departures.get(name)?.at;
  if (node.graceLeftMs !== undefined && pending === undefined) {
    const wait = `waiting another ${formatSpan(node.graceLeftMs)} for it to return`;
    return [
      {
        code: 'node.grace',
        level: 'error',
        text: `node ${name} is not responding: ${wait} (fencing-grace)`,
        cause: report.quorate
          ? 'it may only be paused, so its resources are not recovered yet; it will be fenced when the grace period expires, or as soon as a fence device reports that it is off'
          : 'it may only be paused; no-quorum-policy applies when the grace period expires',
        ...(since === undefined ? {} : { since }),
        about,
        cures: report.quorate ? [fenceNow(name, action)] : [],
      },
    ];
  }
  if (unclean) {
    const what =
      state === 'online' ? 'it must be fenced' : (node.uncleanReason ?? 'its resources may still be running');
    return [
      {
        code: 'node.unclean',
        level: 'error',
        text: `node ${name} is unclean: ${what}`,
        cause: pending === undefined ? whyNotFenced(report) : describeFencing(pending),
        ...(since === undefined ? {} : { since }),
        about,
        ...uncleanRemedies(node, report, {
          isPending: pending !== undefined,
          fence: facts.devicesFor(name).length > 0 ? [fenceAgain(name, action)] : [],
        }),
      },
    ];
  }
  if (pending !== undefined && pending.action !== 'on') {
    const text = `node ${name} is about to be fenced`;
    return [
      {
        code: 'node.fencing',
        level: 'warning',
        text,
        cause: describeFencing(pending),
        since: pending.startedAt,
        about,
        cures: [],
      },
    ];
  }
  if (state === 'offline' && release !== undefined) return [otherRelease(name, release)];
  if (state !== 'offline' || keptOutMs === undefined) return [];
  const text = `node ${name} is running but is quarantined for another ${formatSpan(keptOutMs)}, because it repeatedly lost its connection`;
  const advice = `fix the unstable connection, then run: ${sh`systole node readmit ${name}`}`;
  return [{ code: 'node.keptOut', level: 'warning', text, advice, about, cures: [] }];
}

/**
 * Manual confirmation is the last resort, because it causes a split brain if the node is still running. It is offered
 * only if fencing has failed or is impossible, and never for a node that is known to be running. A partition without
 * quorum cannot tell dead nodes from a healthy majority, so it offers nothing.
 */
function uncleanRemedies(
  node: NodeRow,
  report: StatusReport,
  { isPending, fence }: { readonly isPending: boolean; readonly fence: StatusFinding['cures'] },
): Pick<StatusFinding, 'advice' | 'cures'> {
  const { name } = node;
  if (!report.quorate && !isPending) return { cures: [] };
  // Its daemon may merely be stopped. Fencing would kill its services, and maintenance mode would not recover them.
  if (report.modes?.includes('maintenance') === true && !isPending && !isKnownAlive(node))
    return {
      advice: `start its daemon before you end maintenance mode; on ${name}, run: systole cluster start`,
      cures: [],
    };
  const retry = isPending ? [] : fence;
  const hasFailed = newestOf(report).some((row) => row.target === name && row.state !== 'ok');
  if (isKnownAlive(node) || !(hasFailed || (fence.length === 0 && !isPending))) return { cures: retry };
  return {
    advice: `if ${name} cannot be fenced, power it off manually before you confirm it; otherwise its resources will run twice`,
    cures: [...retry, certainlyOff(name)],
  };
}

/** Whether the node is a member, or still sends heartbeats although it is not admitted. */
export const isKnownAlive = ({ state, keptOutMs, release }: NodeRow): boolean =>
  state !== 'offline' || keptOutMs !== undefined || release !== undefined;

function whyNotFenced({ quorate, modes = [] }: StatusReport): string {
  if (!quorate) return 'it cannot be fenced without quorum';
  return modes.includes('maintenance')
    ? 'the cluster does not fence nodes in maintenance mode'
    : 'no fencing is in progress';
}

function otherRelease(name: string, release: 'earlier' | 'later'): StatusFinding {
  const isEarlier = release === 'earlier';
  return {
    code: 'node.otherRelease',
    level: 'warning',
    text: isEarlier
      ? `node ${name} is running but cannot join: its release is too old for this cluster`
      : `node ${name} is running a newer release that is incompatible with this node`,
    advice: `install ${isEarlier ? `this release on ${name}` : `the release of ${name} on this node`}`,
    about: { node: name },
    cures: [],
  };
}

/**
 * Findings about each node's most recent fencing operation. A failure is shown until it is cleared, the node rejoins or
 * a later attempt succeeds.
 */
export function fencingFindings(report: StatusReport, now: number, facts: FindingFacts): readonly StatusFinding[] {
  const isBack = (name: string): boolean =>
    report.nodes.some((node) => node.name === name && node.state === 'online' && node.unclean !== true);
  /** The node has been lost since, and the cluster is dealing with that. */
  const isSuperseded = ({ target, startedAt }: FencingRow): boolean =>
    startedAt < (facts.departures.get(target)?.at ?? 0) &&
    (report.nodes.some(({ name, graceLeftMs }) => name === target && graceLeftMs !== undefined) ||
      report.fencing.some((row) => row.target === target && row.state === 'pending'));
  return newestOf(report)
    .slice(0, 3)
    .flatMap((row): readonly StatusFinding[] => {
      const { target, action, startedAt, state, reason, cause, setbacks = [], devices } = row;
      const rest = { since: startedAt, about: { node: target } };
      const because = cause === undefined ? {} : { cause };
      const tests = devices.slice(0, 1).map(testDevice);
      if (state !== 'ok') {
        const pairAdvice = report.quorum.device === undefined ? facts.pairAdvice : undefined;
        if (isSuperseded(row)) return [];
        // Such a pair is not expected to fence, and does not need to.
        if (isBack(target) || (pairAdvice !== undefined && facts.hasOnlyStateless === true)) return [];
        return [
          {
            ...rest,
            code: 'fencing.failed',
            level: 'error',
            text: `fencing of ${target} failed (${action}): ${reason}`,
            advice: pairAdvice ?? 'check the fence device and the network path to it: systole stonith verify',
            cures: tests,
          },
        ];
      }
      if (setbacks.length === 0 && (cause === undefined || startedAt < now - causeRetentionMs)) return [];
      if (setbacks.length === 0) {
        const text = `${target} was ${isOnlyByWatchdog(devices) ? declaredDown : `fenced (${action})`}`;
        return [
          {
            ...rest,
            ...because,
            code: 'fencing.done',
            level: 'note',
            text,
            cures: [forgetFencing(target)],
          },
        ];
      }
      // The text names the failed devices. A test is offered if the configuration leaves no doubt about which one it is.
      const configured = facts.devicesFor(target);
      const suspects = configured.length === 1 ? configured : configured.filter((one) => !devices.includes(one));
      return [
        {
          ...rest,
          code: 'fencing.setback',
          level: 'warning',
          text: devices.includes(confirmedManually)
            ? `an operator confirmed that ${target} is down`
            : `${target} was ${isOnlyByWatchdog(devices) ? declaredDown : `fenced${byDevices(devices)}`}`,
          cause: `${cause === undefined ? '' : `${cause}; `}after failed attempts: ${setbacks.join('; ')}`,
          advice: 'repair the failed device; the next fencing operation may depend on it',
          cures: [...(suspects.length === 1 ? suspects.map(testDevice) : []), forgetFencing(target)],
        },
      ];
    });
}
