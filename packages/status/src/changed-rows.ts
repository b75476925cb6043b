/** Computes the difference between two statuses for streaming clients, which apply it with `applyRows`. */
import type { ConsoleStatus, StatusRows } from '@systole/api';

/** Returns undefined if nodes, resources or services were added, removed or reordered. The full status must be sent then. */
export function changedRows(before: ConsoleStatus, after: ConsoleStatus): StatusRows | undefined {
  const isSame =
    haveSameNames(before.nodes, after.nodes, ({ name }) => name) &&
    haveSameNames(before.resources, after.resources, ({ id }) => id) &&
    haveSameNames(before.services, after.services, ({ name }) => name);
  if (!isSame) return undefined;
  const head = changedFields(before, after);
  const nodes = changedPlaces(before.nodes, after.nodes);
  const resources = changedPlaces(before.resources, after.resources);
  const services = changedPlaces(before.services, after.services);
  return {
    ...(Object.keys(head).length === 0 ? {} : { head }),
    ...(nodes.length === 0 ? {} : { nodes }),
    ...(resources.length === 0 ? {} : { resources }),
    ...(services.length === 0 ? {} : { services }),
  };
}

const haveSameNames = <Row>(before: readonly Row[], after: readonly Row[], nameOf: (row: Row) => string): boolean =>
  before.length === after.length && before.every((row, place) => nameOf(row) === nameOf(after[place] as Row));

const isEqual = (a: unknown, b: unknown): boolean => a === b || JSON.stringify(a) === JSON.stringify(b);

const changedPlaces = <Row>(before: readonly Row[], after: readonly Row[]): readonly (readonly [number, Row])[] =>
  before === after ? [] : [...after.entries()].filter(([place, row]) => !isEqual(before[place], row));

const headOf = ({
  nodes: _nodes,
  resources: _resources,
  services: _services,
  ...head
}: ConsoleStatus): Record<string, unknown> => head;

function changedFields(before: ConsoleStatus, after: ConsoleStatus): Readonly<Record<string, unknown>> {
  const [old, now] = [headOf(before), headOf(after)];
  const gone = Object.keys(old).filter((name) => old[name] !== undefined && now[name] === undefined);
  const changed = Object.entries(now).filter(([name, value]) => value !== undefined && !isEqual(old[name], value));
  return { ...Object.fromEntries(changed), ...Object.fromEntries(gone.map((name) => [name, null])) };
}
