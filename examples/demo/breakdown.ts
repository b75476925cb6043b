/**
 * Splits an outage into phases, using the surviving nodes' logs and the client's requests. All times come from one
 * host's clock.
 */
import type { LogLine } from '../../test/lab/cluster.ts';

export interface Phase {
  readonly name: string;
  readonly ms: number;
}

export interface Recording {
  readonly log: readonly LogLine[];
  /** When the node lost power, and when the service was available again. */
  readonly fault: number;
  readonly back: number;
  /** The resource whose start is reported as a separate phase. */
  readonly resource: string;
}

/** The phases from the fault to the recovery. A phase whose end was not logged is merged with the next one. */
export function breakdown({ log, fault, back, resource }: Recording): readonly Phase[] {
  const ends: readonly (readonly [string, (line: LogLine) => boolean])[] = [
    ['detect: until the other nodes agree that the node is lost', (line) => line.event === 'node.lost'],
    ['decide: until fencing is requested', (line) => line.event === 'fencing.requested'],
    ['fence: until the power switch confirms it', (line) => line.event === 'node.fenced'],
    [
      `start ${resource}: until its agent has finished and all nodes have the result`,
      (line) => line.event === 'operation.done' && line['operation'] === 'start' && line['resource'] === resource,
    ],
  ];
  const phases: Phase[] = [];
  let from = fault;
  let unlogged = '';
  for (const [name, isEnd] of ends) {
    const line = log.find((one) => one.time >= fault && one.time <= back && isEnd(one));
    if (line === undefined) {
      unlogged += `${name}, and `;
    } else {
      phases.push({ name: unlogged + name, ms: Math.max(0, line.time - from) });
      unlogged = '';
      from = Math.max(from, line.time);
    }
  }
  if (back > from) phases.push({ name: `${unlogged}start the rest: until the service is back`, ms: back - from });
  return phases;
}
