/** Summarizes the skipped tests of a run, and decides which of them CI accepts. */

export interface Skip {
  readonly file: string;
  readonly reason: string | undefined;
}

/** Requirements that `.ci/packages` cannot provide. In CI, a test that is skipped for any other reason fails the run. */
const allowedReasons: readonly RegExp[] = [
  // Other projects' conformance data is not part of the repository.
  /^\.\.\/shared\/\S* is missing$/u,
  /^set PACEMAKER_SOURCE /u,
  // Installing SeaweedFS takes micromamba, which Debian does not have.
  /^needs weed$/u,
  // Containers often withhold these capabilities, even from root.
  /^needs CAP_\w+$/u,
  /^needs \d+ CPUs$/u,
];

export const isAllowed = ({ reason }: Skip): boolean =>
  reason !== undefined && allowedReasons.some((pattern) => pattern.test(reason));

/** One line for each reason, with the number of tests and their files. */
export const describeSkips = (skips: readonly Skip[]): readonly string[] =>
  [...Map.groupBy(skips, ({ reason }) => reason ?? 'no reason given: use skipIf from test/support/needs.ts')].map(
    ([reason, same]) => {
      const files = [...new Set(same.map(({ file }) => file))].toSorted();
      return `${String(same.length).padStart(5)}  ${reason} (${files.join(', ')})`;
    },
  );
