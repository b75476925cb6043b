/**
 * Assertions, which remain enabled in production. A node that crashes is recovered by its peers, whereas one that
 * continues in an invalid state can lose data.
 */

/** An internal invariant was violated. The node must stop. */
class InvariantError extends Error {
  override readonly name = 'InvariantError';
}

/** @throws InvariantError if `condition` is false. `message` states the invariant. */
export function invariant(condition: boolean, message: string): asserts condition {
  if (!condition) throw new InvariantError(message);
}

/** For the `default` branch of an exhaustive switch. The compiler verifies that it cannot be reached. */
export function unreachable(value: never): never {
  throw new InvariantError(`unhandled case: ${JSON.stringify(value)}`);
}
