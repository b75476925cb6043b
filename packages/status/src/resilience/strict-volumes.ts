/** A service on a strict volume needs both of its nodes. The policy engine cannot predict that, because the agent enforces it. */
import type { LossProblem } from '@systole/api';
import { servicesOfConfiguration, volumesOf } from '@systole/cib';
import { sh } from '@systole/kernel';
import type { LossFacts } from './loss-facts.ts';

export function strictVolumeProblems({ cib: { configuration } }: LossFacts, lost: string): readonly LossProblem[] {
  if (!volumesOf(configuration).some(({ strict }) => strict === true)) return [];
  return servicesOfConfiguration(configuration)
    .filter(({ volume }) => volume?.strict === true && volume.copies.some(({ node }) => node === lost))
    .map(({ name, servers }) => ({
      kind: 'placement',
      text: `${name} would wait for its second copy, because its volume is strict`,
      fix: `to continue with one copy, run: ${sh`systole service set ${name} --no-strict`}`,
      resources: servers,
    }));
}
