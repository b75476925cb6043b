/** Warns of the deploys that have failed while no command was watching them. */
import type { StatusReport } from '@systole/api';
import { deployFailurePrefix } from '@systole/cib';
import { printable, sh } from '@systole/kernel';
import type { ClusterState } from '@systole/pe';

export const failedDeploys = ({ nodes, cib }: ClusterState): StatusReport['messages'] =>
  nodes.flatMap(({ name: node, attributes }) =>
    [...attributes].flatMap(([attribute, cause]) => {
      if (!attribute.startsWith(deployFailurePrefix)) return [];
      const service = attribute.slice(deployFailurePrefix.length);
      if (!cib.configuration.resources.some(({ id }) => id === service)) return [];
      const advice = `Install a working release, and run: ${sh`systole service deploy ${service}`}; to dismiss this warning: ${sh`systole node status-attr ${node} delete ${attribute}`}`;
      return {
        level: 'warning',
        text: printable(`the last deploy of ${service} failed: ${cause}. ${advice}`),
      } as const;
    }),
  );
