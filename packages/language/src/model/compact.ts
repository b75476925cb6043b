/** Builds model objects, in which an optional field is absent instead of undefined. */

type Fields<T> = { [K in keyof T]: undefined extends T[K] ? T[K] | undefined : T[K] };

export function compact<T extends object>(fields: Fields<T>): T {
  const result: Partial<Fields<T>> = {};
  for (const key in fields) {
    const value = fields[key];
    if (value !== undefined) result[key] = value;
  }
  return result as T;
}

/** Combines repeated clauses. If several have the same field, the last one wins. */
export function merged<T extends object>(first: T, others: readonly Partial<T>[]): T {
  let result = first;
  for (const other of others) result = { ...result, ...other };
  return result;
}
