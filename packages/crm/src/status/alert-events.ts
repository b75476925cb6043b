/** Derives alert events from a delivered message and the CIB changes that it caused. */
import {
  type Cib,
  factNamed,
  fencingFailuresAttribute,
  nodeFacts,
  isOfOperation,
  outcomeOfRun,
  resourceIdOf,
} from '@systole/cib';
import { exitCode } from '@systole/kernel';
import type { AlertEvent } from '../contract/alert-event.ts';
import type { DepartedMember } from '../contract/contract.ts';
import type { ControllerMessage, Position } from '../contract/messages.ts';
import { causeOfLoss } from '../contract/reports.ts';
import { nodeState, transientAttributes } from './node-state.ts';
import { outageEvents } from './outages.ts';
import { repeatsKnownFailure } from './retries.ts';

/**
 * Two partitions may use the same positions, but never share a member, so the id includes the sender or the departed
 * node.
 */
const idOf = ({ view, sequence }: Position, who: string, index = 0): string => `${view}.${sequence}.${index}.${who}`;

/** The events for members that are not in the new view. `before` and `after` are the CIB without and with their departure. */
export function departureEvents(
  view: number,
  departed: readonly DepartedMember[],
  before: Cib,
  after: Cib,
): readonly AlertEvent[] {
  const position = { view, sequence: 0 };
  return departed.flatMap(({ name: node, cause }): readonly AlertEvent[] => [
    {
      kind: 'node',
      id: idOf(position, node),
      node,
      ...(cause === 'left'
        ? { state: 'left' }
        : { state: 'lost', reason: causeOfLoss(cause), resources: activeOn(before, node) }),
    },
    ...unreachableEvents(before, after, node, { from: node, position }),
  ]);
}

const activeCodes: ReadonlySet<number> = new Set([exitCode.ok, exitCode.promoted]);

/** Reads only the node's history, because the policy engine would delay the failover. */
const activeOn = (cib: Cib, node: string): readonly string[] =>
  (nodeState(cib, node)?.history ?? []).flatMap(({ id, operations }) => {
    const last = operations.toSorted((a, b) => a.callId - b.callId).at(-1);
    const isActive =
      last !== undefined && !['stop', 'migrate_to'].includes(last.operation) && activeCodes.has(last.exitCode);
    return isActive ? [resourceIdOf(id)] : [];
  });

/** A departure deletes a node's attributes, which must resolve its alerts. They are raised again if it rejoins with them. */
const unreachableEvents = (...change: Parameters<typeof changedAttributes>): readonly AlertEvent[] =>
  changedAttributes(...change).filter(
    (event) => event.kind === 'attribute' && factNamed(event.name) === nodeFacts.unreachable,
  );

interface Delivery {
  readonly from: string;
  readonly position: Position;
  readonly message: ControllerMessage;
}

/**
 * `parts` is one delivery, or the remote node's messages that it relays, which share its position. `before` and `after`
 * are the CIB without and with all of them.
 */
export function alertEvents(parts: readonly Delivery[], before: Cib, after: Cib): readonly AlertEvent[] {
  const isRetry = ({ from, message }: Delivery): boolean =>
    message.type === 'result' && repeatsKnownFailure(before, { ...message, node: from });
  const events = parts.flatMap((part, index) => (isRetry(part) ? [] : eventsOf(part, index, before, after)));
  // Every part sees the same changed attributes.
  return [...new Map(events.map((event) => [event.id, event])).values()];
}

function eventsOf({ from, position, message }: Delivery, part: number, before: Cib, after: Cib): readonly AlertEvent[] {
  const id = part === 0 ? idOf(position, from) : `${idOf(position, from)}.${part}`;
  switch (message.type) {
    case 'join':
      return [
        { kind: 'node', id, node: from, state: 'member' },
        ...unreachableEvents(before, after, from, { from, position }),
      ];
    case 'fenced':
      return unreachableEvents(before, after, message.target, { from, position });
    case 'result': {
      const { resource, record, expectedExitCode, hasSucceeded } = message;
      const ended = { kind: 'resource', id, node: from, resource, record, expectedExitCode, hasSucceeded } as const;
      return [ended, ...changedAttributes(before, after, from, { from, position })];
    }
    case 'outages':
      return outageEvents(message, from, (index) => idOf(position, from, index));
    case 'attributes': {
      const changed = changedAttributes(before, after, message.node, { from, position });
      if (message.isPrivate !== true) return changed;
      return changed.filter((event) => event.kind === 'attribute' && factNamed(event.name)?.alerts !== undefined);
    }
    case 'change':
      return (after.status.outcomes ?? [])
        .filter((outcome) => !isOfOperation(outcome) && outcomeOfRun(before.status, outcome.runId) === undefined)
        .map((outcome, index) => ({
          kind: 'procedure',
          id: idOf(position, from, index),
          node: outcome.node ?? outcome.holder,
          outcome,
        }));
    default:
      return [];
  }
}

function changedAttributes(
  before: Cib,
  after: Cib,
  node: string,
  { from, position }: { readonly from: string; readonly position: Position },
): readonly AlertEvent[] {
  const [earlier, now] = [nodeState(before, node), nodeState(after, node)];
  if (earlier?.transientAttributes === now?.transientAttributes) return [];
  const [old, values] = [transientAttributes(earlier), transientAttributes(now)];
  const changed = [...new Set([...old.keys(), ...values.keys()])].filter(
    (name) => name !== fencingFailuresAttribute && old.get(name) !== values.get(name),
  );
  // Index 0 is the message's own event.
  return changed.map((name, index) => ({
    kind: 'attribute',
    id: idOf(position, from, index + 1),
    node,
    name,
    value: values.get(name) ?? null,
  }));
}
