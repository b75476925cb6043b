/**
 * Encodes a value as its differences from an earlier one. Copying a whole CIB to another thread takes as long as a
 * scheduling run, and between two runs nearly all of its parts are the same objects.
 *
 * Parts are compared by identity, so neither value may be mutated. `diff` in @systole/cib serves a different purpose:
 * it compares contents for display and conflict detection, and each of its edits costs a pass through a list.
 */

export type Delta =
  | { readonly type: 'same' }
  | { readonly type: 'whole'; readonly value: unknown }
  | { readonly type: 'fields'; readonly fields: readonly (readonly [name: string, delta: Delta])[] }
  /**
   * A number is the index of an unchanged element in the earlier list. A delta is relative to the earlier element at
   * the same index.
   */
  | { readonly type: 'elements'; readonly elements: readonly (number | Delta)[] };

/** Reaches `cib.status.nodes[…].history[…]`. Anything deeper is small. */
const depthMax = 5;

const same: Delta = { type: 'same' };

const isList = (value: unknown): value is readonly unknown[] => Array.isArray(value);

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;

const fieldOf = (value: unknown, name: string): unknown =>
  isRecord(value) && Object.hasOwn(value, name) ? value[name] : undefined;

export function deltaOf(before: unknown, after: unknown, depth = 0): Delta {
  if (Object.is(before, after)) return same;
  if (depth < depthMax && isList(before) && isList(after)) {
    const places = new Map(before.map((element, place) => [element, place]));
    const elements = after.map((element, place) => places.get(element) ?? deltaOf(before[place], element, depth + 1));
    return { type: 'elements', elements };
  }
  if (depth < depthMax && isRecord(before) && isRecord(after)) {
    const fields = Object.entries(after).map(
      ([name, value]) => [name, deltaOf(fieldOf(before, name), value, depth + 1)] as const,
    );
    return { type: 'fields', fields };
  }
  return { type: 'whole', value: after };
}

/** Rebuilds the later value from the earlier one, which is not modified. */
export function withDelta(before: unknown, delta: Delta): unknown {
  switch (delta.type) {
    case 'same':
      return before;
    case 'whole':
      return delta.value;
    case 'fields':
      return Object.fromEntries(delta.fields.map(([name, inner]) => [name, withDelta(fieldOf(before, name), inner)]));
    case 'elements': {
      const list = before as readonly unknown[];
      return delta.elements.map((one, place) => (typeof one === 'number' ? list[one] : withDelta(list[place], one)));
    }
  }
}
