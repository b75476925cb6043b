/** The limits in the manual match the constants in the code. */
import { parameterBytesMax } from '@systole/admission/lint/identifiers';
import { bundleReplicasMax, cloneInstancesMax } from '@systole/admission/lint/instances';
import { probesMax } from '@systole/admission/lint/probes';
import { ticketAttributesMax, ticketsMax, ticketValueMax } from '@systole/admission/tickets';
import { requestDepthMax, type RequestLimit, requestLimits, revocationsMax } from '@systole/api';
import { connectedNodesMax, INFINITY } from '@systole/cib';
import { outputLimitBytes } from '@systole/lrm';
import { fileBytesMax, filesMax } from '@systole/machine/survey/file-facts';
import { messageBytesCeiling } from '@systole/messaging';
import { partCharactersMax } from '@systole/node';
import { treeLimits } from '@systole/services/versions/file-tree';
import { historyLengthMax } from '@systole/stonith';
import { expect, test } from 'vitest';
import { waitingMax } from '../../packages/alerts/src/recipient-queue.ts';
import { earlierConfigurationsMax } from '../../packages/cib/src/changes/replica.ts';
import { text } from '../../packages/cib/src/schema/values.ts';
import { servicesMax } from '../../packages/cli/src/commands/stack/file.ts';
import { yamlLimits } from '../../packages/cli/src/commands/stack/yaml-source.ts';
import { streamsMax, streamsOfOneMax } from '../../packages/console/src/limits.ts';
import { requestsMax } from '../../packages/crm/src/member/client-requests.ts';
import { configurationSchema, siteVotersMax } from '../../packages/daemon/src/configuration/configuration-schema.ts';
import { inputBounds } from '../../packages/daemon/src/host/policy/policy-inputs.ts';
import { frameBytesMax } from '../../packages/daemon/src/host/remote/remote-tls.ts';
import { journalFileBytes } from '../../packages/daemon/src/host/storage/journal.ts';
import { trialMsMax, untriedMax } from '../../packages/daemon/src/http/request/body.ts';
import { connectionsMax, connectionsPerAddressMax } from '../../packages/node/src/addresses/connection-list.ts';
import { sharedPerSecondMax, ticklesPerSecondMax } from '../../packages/node/src/addresses/connection-sharing.ts';
import { unacknowledgedMax } from '../../packages/remote/src/remote-node.ts';
import { levelIndexMax } from '../../packages/stonith/src/devices/topology.ts';
import { read } from '../support/repository.ts';

/** Reads a value from the schema of the configuration file, by its dotted path. */
function bound(path: string): unknown {
  let found: unknown = configurationSchema;
  for (const field of path.split('.')) found = (found as Readonly<Record<string, unknown>>)[field];
  return found;
}

type Votes = Readonly<Record<string, { readonly maximum: number }>>;
/** The key pattern of a record that accepts any name. */
const anyName = String.raw`^[\s\S]*$`;

const inUnit = (bytes: number): string => (bytes >= 1024 * 1024 ? `${bytes / 1024 / 1024} MiB` : `${bytes / 1024} KiB`);

const sized = ({ bytes, values }: RequestLimit): string => `${inUnit(bytes)}, ${values} values`;

const limits: Readonly<Record<string, unknown>> = {
  Nodes: bound('properties.nodes.maxItems'),
  Links: bound('properties.links.maxItems'),
  'CIB size (configuration and status, as JSON)': inUnit(messageBytesCeiling),
  'Size of one change or attribute update, as JSON': inUnit(messageBytesCeiling),
  'Total size of the parameters of a resource': inUnit(parameterBytesMax),
  'Clone instances (`clone-max`, times the members of a cloned group)': cloneInstancesMax,
  'Replicas per bundle': bundleReplicasMax,
  'Characters in a node or cluster name': bound('properties.node.maxLength'),
  'Votes per node': (bound('properties.quorum.properties.votes.patternProperties') as Votes)[anyName]?.maximum,
  Arbiters: bound('properties.quorum.properties.device.properties.arbiter.maxItems'),
  'Fencing disks': bound('properties.disks.properties.devices.maxItems'),
  'Fencing levels': levelIndexMax,
  'Characters in a parameter or attribute value': (text as { readonly maxLength?: number }).maxLength,
  Score: INFINITY,
  'Total of remote nodes, guest nodes and replicas with a primitive': connectedNodesMax,
  'Probes on remote and guest nodes (nodes times resources)': probesMax,
  'Size of a message to or from a remote node': inUnit(frameBytesMax),
  'Results buffered by a disconnected remote node': unacknowledgedMax,
  'Sites and arbiters that vote on tickets': siteVotersMax,
  Tickets: ticketsMax,
  [`Attributes per ticket, of up to ${inUnit(ticketValueMax)} each`]: ticketAttributesMax,
  'Published files per service (`--files`)': `${inUnit(treeLimits.bytes)}, ${treeLimits.entries} files`,
  'Compared files and directories per service (`standby-files`)': filesMax,
  'Size of a compared file': inUnit(fileBytesMax),
  'Compressed list of the compared files of a node, in characters (about 30 for each file)': partCharactersMax,
  'Queued events per alert recipient': waitingMax,
  'Pending requests per daemon': requestsMax,
  'Recorded console sign-outs': revocationsMax,
  'Open console pages per node': streamsMax,
  'Open console pages per session and node': streamsOfOneMax,
  'Request with a configuration': sized(requestLimits.configuration),
  'Request with a service': sized(requestLimits.definition),
  'Request of the web console': sized(untriedMax),
  'Any other request': sized(requestLimits.command),
  'Nested levels of a request': requestDepthMax,
  'CPU time of a large request': `${trialMsMax / 1000} s`,
  'Stack file': `${inUnit(yamlLimits.bytes)}, ${servicesMax} services`,
  'Stack file with its aliases written out': sized({ ...yamlLimits, bytes: yamlLimits.expandedCharacters }),
  'Shared connections per `vip` resource': connectionsPerAddressMax,
  'Shared connections of all `vip` resources': connectionsMax,
  'New connections that a node shares per second': sharedPerSecondMax,
  'Tickle ACKs that a node sends per second': ticklesPerSecondMax,
  'Earlier configurations': earlierConfigurationsMax,
  'Fencing history entries': historyLengthMax,
  'Policy engine inputs': inputBounds.countMax,
  'Total size of policy engine inputs': inUnit(inputBounds.bytesMax),
  'Each of the two event journal files': inUnit(journalFileBytes),
  'Beginning and end of the output of an agent, each': inUnit(outputLimitBytes),
};

test('docs/reference/limits.md states the limits of the code', () => {
  const rows = [...read('docs/reference/limits.md').matchAll(/^\| ([^|]+) \| ([^|]+) \|/gmu)]
    .map(([, what = '', limit = '']) => [what, limit] as const)
    .filter(([what]) => what !== 'Item' && what !== '---');
  expect(Object.fromEntries(rows)).toEqual(
    Object.fromEntries(Object.entries(limits).map(([what, limit]) => [what, String(limit)])),
  );
});

test('the largest message that can be configured is the largest that messaging accepts', () => {
  expect(bound('properties.message_max.maximum')).toBe(messageBytesCeiling);
});
