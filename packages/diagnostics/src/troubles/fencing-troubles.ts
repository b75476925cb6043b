/** What the status says of fencing: under way, failed, or done and why. */
import type { FencingRow, NodeRow, StatusReport, Trouble } from '@systole/api';
import { sh } from '@systole/kernel';
import { formatSpan, formatTime } from '../text/time.ts';
import { certainlyOff, fenceAgain, fenceNow, forgetFencing, testDevice } from '@systole/language/edits/cures';
import type { TroubleFacts } from './facts.ts';

/** The status tells for so long why a node was fenced, unless `stonith cleanup` ends that earlier; the history has it longer. */
const causeToldMs = 24 * 3_600_000;

/** Who asked for a fencing; the cluster itself is called `te` in the records. */
const requester = ({ client }: FencingRow): string =>
  client === 'te' ? 'the cluster' : client === '' ? 'somebody' : client;

function inWords(row: FencingRow): string {
  const { action, startedAt, actsFrom, originator, cause } = row;
  const why = cause === undefined ? '' : `, because ${cause}`;
  const wait = actsFrom === undefined ? '' : `; the device waits until ${formatTime(actsFrom)}`;
  return `it is being fenced (${action}), asked by ${requester(row)} on ${originator} at ${formatTime(startedAt)}${why}${wait}`;
}

/** The newest of each node that has come to an end; what was called off is none. */
function newestOf({ fencing }: StatusReport): readonly FencingRow[] {
  const ended = fencing.filter(({ state, outcome }) => state !== 'pending' && outcome !== 'refused');
  return ended.filter((row, index) => ended.findIndex(({ target }) => target === row.target) === index);
}

/** A node that has to be fenced, or is being fenced, or is kept out though it runs. */
export function absenceTroubles(node: NodeRow, report: StatusReport, facts: TroubleFacts): readonly Trouble[] {
  const { name, state, unclean = false, keptOutMs, release } = node;
  const about = { node: name };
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
          ? 'it may only be paused, so its resources are not recovered yet; it is fenced when the time is up, or as soon as a fence device reports that it is off'
          : 'it may only be paused; no-quorum-policy applies when the time is up',
        ...(since === undefined ? {} : { since }),
        about,
        cures: report.quorate ? [fenceNow(name), certainlyOff(name)] : [],
      },
    ];
  }
  if (unclean) {
    const what =
      state === 'online'
        ? 'it has to be fenced'
        : (node.uncleanReason ?? 'it was lost without shutting down, and its resources may still run');
    const hasFailed = newestOf(report).some((row) => row.target === name && row.state !== 'ok');
    return [
      {
        code: 'node.unclean',
        level: 'error',
        text: `node ${name} is unclean: ${what}`,
        cause: pending === undefined ? whyNotFenced(report) : inWords(pending),
        ...(since === undefined ? {} : { since }),
        about,
        cures:
          pending === undefined
            ? [...(report.quorate && facts.devicesFor(name).length > 0 ? [fenceAgain(name)] : []), certainlyOff(name)]
            : hasFailed // it is tried again and again
              ? [certainlyOff(name)]
              : [],
      },
    ];
  }
  if (pending !== undefined && pending.action !== 'on') {
    const text = `node ${name} is to be fenced`;
    return [
      {
        code: 'node.fencing',
        level: 'warning',
        text,
        cause: inWords(pending),
        since: pending.startedAt,
        about,
        cures: [],
      },
    ];
  }
  if (state === 'offline' && release !== undefined) return [otherRelease(name, release)];
  if (state !== 'offline' || keptOutMs === undefined) return [];
  const text = `node ${name} runs, but was lost too often lately: it is kept out for another ${formatSpan(keptOutMs)}`;
  const advice = `mend what makes it come and go; then: ${sh`systole node readmit ${name}`}`;
  return [{ code: 'node.keptOut', level: 'warning', text, advice, about, cures: [] }];
}

function whyNotFenced({ quorate, modes = [] }: StatusReport): string {
  if (!quorate) return 'without quorum no node may fence it';
  return modes.includes('maintenance')
    ? 'in maintenance the cluster fences nobody'
    : 'no node is fencing it at present';
}

function otherRelease(name: string, release: 'earlier' | 'later'): Trouble {
  const isEarlier = release === 'earlier';
  return {
    code: 'node.otherRelease',
    level: 'warning',
    text: isEarlier
      ? `node ${name} runs, but is not let in: its release is an earlier one, and would start a second time what runs on remote nodes`
      : `node ${name} runs, but its release is a later one, which this node does not understand`,
    advice: `install ${isEarlier ? `this release on ${name}` : `the release of ${name} here`}`,
    about: { node: name },
    cures: [],
  };
}

/** What the newest fencing of each node says about the devices, until it is forgotten, the node is back or another one went well. */
export function fencingTroubles(report: StatusReport, now: number): readonly Trouble[] {
  const isBack = (name: string): boolean =>
    report.nodes.some((node) => node.name === name && node.state === 'online' && node.unclean !== true);
  return newestOf(report)
    .slice(0, 3)
    .flatMap((row): readonly Trouble[] => {
      const { target, action, startedAt, state, reason, cause, setbacks = [], devices } = row;
      const rest = { since: startedAt, about: { node: target } };
      const because = cause === undefined ? {} : { cause: afterwards(cause) };
      const tests = devices.slice(0, 1).map(testDevice);
      if (state !== 'ok') {
        if (isBack(target)) return [];
        const isUnclean = report.nodes.some(({ name, unclean }) => name === target && unclean === true);
        return [
          {
            ...rest,
            code: 'fencing.failed',
            level: 'error',
            text: `fencing of ${target} failed (${action}): ${reason}`,
            advice: 'look at the device, and at the way to it: systole stonith verify',
            cures: tests.length === 0 || isUnclean ? tests : [...tests, certainlyOff(target)],
          },
        ];
      }
      if (setbacks.length === 0 && (cause === undefined || startedAt < now - causeToldMs)) return [];
      if (setbacks.length === 0) {
        const text = `${target} was fenced (${action})`;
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
      // Each begins with the device that failed.
      const failed = /^([^\s:]+): /.exec(setbacks[0] ?? '')?.[1];
      return [
        {
          ...rest,
          code: 'fencing.setback',
          level: 'warning',
          text: `${target} was fenced by ${devices.join(', ')}`,
          cause: `${cause === undefined ? '' : `${cause}; `}after failed attempts: ${setbacks.join('; ')}`,
          advice: 'the next fencing may need the device that failed',
          cures: [...(failed === undefined ? [] : [testDevice(failed)]), forgetFencing(target)],
        },
      ];
    });
}

/** The cause was noted before the fencing, which has ended that doubt. */
const afterwards = (cause: string): string => cause.replace(', and its resources may still run', '');
