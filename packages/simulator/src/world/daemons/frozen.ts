/**
 * Deep-freezes a value, so that modifying it in place throws. The daemon sends its policy engine only the parts of the
 * CIB whose object identity has changed, so an in-place change would never arrive there.
 */
export function frozen<T>(value: T): T {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value;
  for (const part of Object.values(value)) frozen(part);
  return Object.freeze(value);
}
