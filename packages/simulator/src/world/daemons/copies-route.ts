/** The route for the records of current copies, on a simulated daemon. A write is as slow and as uncertain as the cluster makes it. */
import type { Copies, CopiesRequest, CopyRecord } from '@systole/cib';
import { readCopies, replacementOf } from '@systole/status/copies';
import type { EventQueue } from '../../determinism/event-queue.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import type { MachineControl } from '../machines/machine-control.ts';
import type { Daemons } from './daemons.ts';
import { ask, type Procedure } from './procedure.ts';

interface RouteParts {
  /** For a node that a test has wrapped, which cannot be asked. */
  readonly isTwoNodeMode?: boolean;
  readonly events: EventQueue;
  readonly daemons: Daemons;
  readonly machines: () => MachineControl;
  readonly see: (event: WorldEvent) => void;
}

const textOf = ({ copies, requests, details }: CopyRecord): string =>
  [copies, requests, details]
    .flatMap((part) =>
      Object.entries(part)
        .map(([name, value]) => `${name}=${value}`)
        .toSorted(),
    )
    .join(' ');

/** Returns undefined if the daemon is down, or the outcome of a replacement is unknown. */
export function* accessCopies(
  { events, daemons, machines, see, isTwoNodeMode = true }: RouteParts,
  machine: number,
  { resource, replace }: CopiesRequest,
): Procedure<Copies | undefined> {
  const node = () => daemons.of(machine)?.daemon.node ?? { cib: daemons.of(machine)?.cib, isTwoNodeMode };
  const replaced = ({ expected, record }: NonNullable<typeof replace>, isBinding: boolean): void => {
    const isFirst = expected.details['claim'] === 'created';
    see({
      type: 'copiesReplaced',
      machine,
      resource,
      expected: textOf(expected),
      record: textOf(record),
      isBinding,
      isFirst,
    });
  };
  const before = node().cib;
  if (before === undefined) return undefined;
  const request = replace && replacementOf(before, resource, replace, 'root');
  if (replace && request) replaced(replace, false);
  const answer = request && (yield* ask(events, daemons, machine, request));
  const { cib, isTwoNodeMode: isTwoNode } = node();
  if (cib === undefined || (answer?.ok === false && answer.code !== 'conflict')) return undefined;
  const copies = readCopies({ cib, isTwoNode, now: machines().get(machine).wall(), timeZone: 'UTC' }, resource);
  if (replace === undefined) return copies;
  if (answer?.ok !== true) return { ...copies, hasConflict: true };
  if (copies.unbound.length === 0) replaced(replace, true);
  return copies;
}
