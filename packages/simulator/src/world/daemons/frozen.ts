/**
 * Freezes a value and all that is in it, so that whoever changes it in place throws. The daemon sends its policy engine only
 * those parts of the CIB that are other objects than before: what was changed in place would never get there.
 */
export function frozen<T>(value: T): T {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value;
  for (const part of Object.values(value)) frozen(part);
  return Object.freeze(value);
}
