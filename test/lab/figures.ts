/** Shared by the benchmarks: selecting cases and summarizing samples. */

export const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[values.length >> 1] ?? Number.NaN;

/** Formats samples as `median (minimum–maximum)`. */
export const spread = (values: readonly number[], digits = 0): string =>
  values.length === 1
    ? median(values).toFixed(digits)
    : `${median(values).toFixed(digits)} (${Math.min(...values).toFixed(digits)}–${Math.max(...values).toFixed(digits)})`;

/** Formats Systole's result, followed by each peer's with the ratio of the medians. */
export function sideBySide(found: readonly (readonly [name: string, values: readonly number[]])[], digits = 0): string {
  const own = median(found[0]?.[1] ?? []);
  return found
    .map(([name, values], index) => {
      const ratio = index === 0 || own === 0 ? '' : `, ${(median(values) / own).toFixed(2)} times ours`;
      return `${name} ${spread(values, digits)}${ratio}`;
    })
    .join('; ');
}

/** The cases that `--only a,b` selects, or all cases without that option. */
export const chosen = <T>(cases: Readonly<Record<string, T>>, only: string | undefined): readonly [string, T][] =>
  (only?.split(',') ?? Object.keys(cases)).map((name) => {
    const one = cases[name];
    if (one === undefined) throw new Error(`unknown case ${name}; choose from ${Object.keys(cases).join(', ')}`);
    return [name, one];
  });

export function positiveInteger(option: string, text: string): number {
  const value = Number(text);
  if (!Number.isInteger(value) || value < 1) throw new Error(`${option} must be a positive integer, not ${text}`);
  return value;
}
