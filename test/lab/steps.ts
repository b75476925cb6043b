/** Where the time of a recovery goes, by the daemons' logs. */
import type { Lab } from './cluster.ts';

/** A line for each thing that happened between two instants, with the milliseconds since the first. */
export function stepsBetween(lab: Lab, since: number, until: number): readonly string[] {
  const lines = lab.log.filter(({ time }) => time >= since && time <= until).toSorted((a, b) => a.time - b.time);
  // Most things are told by every member.
  const firstToTell = new Map(lines.toReversed().map(({ msg, node }) => [msg, node]));
  return lines
    .filter(({ msg, node }) => firstToTell.get(msg) === node)
    .map(({ time, node, msg }) => `${String(time - since).padStart(7)} ${node} ${msg}`);
}
