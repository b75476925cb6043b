/**
 * The feature set of this release, the oldest one that it works with, and the gates between the two.
 *
 * All members must apply a replicated message identically, so a change to that waits for the last member's upgrade. To
 * declare such a gate, export a constant whose value is the number in `featureSet`, and test it with
 * `Controller.supports(gate)`, or with `commonFeatureSet >= gate` inside this package. A gate is deleted after its release.
 */
export const featureSet = 17;

/** The only other release that may be a member. */
export const previousRelease = { version: '0.9.0', featureSet: 16 } as const;

/** One procedure can install versions of several services, a release can have a `--once` command, and members rehearse a dry run. */
export const sharesRollouts = 17;

/** The procedure of a service ends by comparing the result with the definition, and one that adds a volume can change other options. */
export const verifiesDefinitions = 17;

/** The records of current copies are in the status, and a change of one raises the epoch. */
export const storesCopiesInStatus = 17;
