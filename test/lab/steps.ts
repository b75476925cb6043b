/** Breaks a recovery down into steps, using the daemons' logs. */
import type { Lab, LogLine } from './cluster.ts';

/** One line for each event between two times, with the milliseconds since the first. `more` are events outside the logs. */
export function stepsBetween(
  lab: Lab,
  since: number,
  until: number,
  more: readonly Pick<LogLine, 'time' | 'node' | 'msg'>[] = [],
): readonly string[] {
  const lines = [...lab.log.filter(({ time }) => time >= since && time <= until), ...more].toSorted(
    (a, b) => a.time - b.time,
  );
  // Most events are logged by every member.
  const firstToTell = new Map(lines.toReversed().map(({ msg, node }) => [msg, node]));
  return lines
    .filter(({ msg, node }) => firstToTell.get(msg) === node)
    .map(({ time, node, msg }) => `${String(time - since).padStart(7)} ${node} ${msg}`);
}
