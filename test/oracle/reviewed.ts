/**
 * The range that `.ci/gate` runs, and its known violations, as `SEED (KIND): LAW`. Each must be one of the known limits
 * in `docs/design/policy-engine.md`. A new violation fails the gate, and so does one that has disappeared.
 */
export const reviewed = {
  firstSeed: 14_010_000,
  seeds: 2000,
  violations: [
    // A failed monitor is cancelled again in each plan during maintenance.
    '14010260 (timed): never settles',
  ],
};
