/**
 * The range that `.ci/gate` runs, and its known violations, as `SEED (KIND): LAW`. Each must be one of the known limits
 * in `docs/design/policy-engine.md`. A new violation fails the gate, and so does one that has disappeared.
 */
export const reviewed = {
  firstSeed: 14_010_000,
  seeds: 200,
  violations: [] as readonly string[],
};
