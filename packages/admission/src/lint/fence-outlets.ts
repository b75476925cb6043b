/** The rule that no two nodes are fenced through the same address and plug. */
import type { AgentName, Configuration } from '@systole/cib';
import type { AgentDescription } from '@systole/ra';
import { sharedOutlets } from '@systole/stonith/devices';
import { configuredDevices, fenceTargets } from './configured-fencing.ts';
import { addedFindings } from './finding.ts';
import { invalid, type Violation, warning } from './violation.ts';

/** Returns an agent's metadata. Without it, only the common agents are known to control one machine. */
type Describe = (agent: AgentName) => AgentDescription | undefined;

export function addedOutletViolations(
  before: Configuration,
  after: Configuration,
  describe: Describe,
): readonly Violation[] {
  const found = outletViolations(after, describe);
  return found.length === 0 ? [] : addedFindings(outletViolations(before, describe), found);
}

export function outletViolations(
  configuration: Configuration,
  describe: Describe = () => undefined,
): readonly Violation[] {
  const devices = configuredDevices(configuration);
  if (devices.length === 0) return [];
  const nodes = fenceTargets(configuration);
  return sharedOutlets(devices, configuration.fencingLevels, nodes, ({ agent }) => describe(agent)).map(
    ({ users, isMistake, text, fix }) =>
      (isMistake ? invalid : warning)(
        [
          isMistake ? 'device.sameOutlet' : 'device.possiblySameOutlet',
          users[1].device.id,
          users[0].device.id,
          users[0].node,
          users[1].node,
        ],
        text,
        fix,
      ),
  );
}
