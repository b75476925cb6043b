/**
 * The cluster options that decide what a replicated message does to the CIB. All members must apply a message identically, so
 * while one of them runs an older release, the others read these options the way that release does.
 */
import { type Cib, clusterOption, clusterOptions, findOption, parseBoolean } from '@systole/cib';
import { sharesOptionReader } from './feature-set.ts';

type ReplicatedOption = 'fencing-enabled' | 'start-failure-is-fatal';

/** `features` is the feature set common to all members. */
export const replicatedOption = (cib: Cib, name: ReplicatedOption, features: number): boolean =>
  features >= sharesOptionReader ? clusterOption(cib.configuration, name) : asOlderReleases(cib, name);

/**
 * Reads an option as older releases do: from sets without a rule, by descending score and then in order. An invalid
 * value is false.
 */
function asOlderReleases({ configuration }: Cib, name: ReplicatedOption): boolean {
  const pairs = configuration.options
    .filter(({ rule }) => rule === undefined)
    .toSorted((a, b) => (b.score ?? 0) - (a.score ?? 0))
    .map((set) => set.pairs);
  const written = [name, ...(findOption(clusterOptions, name)?.formerNames ?? [])]
    .flatMap((each) => pairs.map((set) => set.find((pair) => pair.name === each)?.value))
    .find((value) => value !== undefined);
  return written === undefined || parseBoolean(written) === true;
}
