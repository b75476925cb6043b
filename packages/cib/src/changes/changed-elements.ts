/** Narrows a configuration to what a change touches, so that checks cost time in proportion to the change. */
import type { Configuration } from '../model/configuration.ts';
import { isEqual } from './change.ts';
import type { Json } from './edit.ts';

/**
 * The top-level elements of `after` that are not in `before` with the same content. A part of `after` that does not have the
 * expected shape is passed through unchanged, so that the result can be validated in its place.
 */
export const changedElements = (before: Configuration, after: Configuration): Configuration =>
  changedIn(before, after) as Configuration;

function changedIn(before: unknown, after: unknown): unknown {
  if (Array.isArray(before) && Array.isArray(after)) {
    if (before === after) return [];
    const shared = new Set<unknown>(before);
    const fresh = (after as readonly unknown[]).filter((element) => !shared.has(element));
    if (fresh.length === 0) return fresh;
    // Reordering a list replaces all of its elements with copies.
    const byId = new Map((before as readonly unknown[]).map((element) => [idOf(element), element]));
    return fresh.filter((element) => !isEqual(byId.get(idOf(element)) as Json | undefined, element as Json));
  }
  if (!isObject(before) || !isObject(after)) return after;
  return Object.fromEntries(Object.entries(after).map(([key, value]) => [key, changedIn(before[key], value)]));
}

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const idOf = (element: unknown): unknown => (isObject(element) ? element['id'] : undefined);
