/** Duration units. A bare number means seconds. */

/** Converts `10` to `10s`. A value that has a unit is unchanged. */
export const addUnit = (value: string): string => (/^\d+$/.test(value) ? `${value}s` : value);
