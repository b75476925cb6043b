/** The limits that operators are told are those of the code, and all of them. */
import { revocationsMax } from '@systole/api';
import { connectedNodesMax, INFINITY } from '@systole/cib';
import { outputLimitBytes } from '@systole/lrm';
import { messageBytesCeiling } from '@systole/messaging';
import { historyLengthMax } from '@systole/stonith';
import { expect, test } from 'vitest';
import { parameterBytesMax } from '../../packages/diagnostics/src/lint/identifiers.ts';
import { bundleReplicasMax, cloneInstancesMax } from '../../packages/diagnostics/src/lint/instances.ts';
import { probesMax } from '../../packages/diagnostics/src/lint/probes.ts';
import { earlierConfigurationsMax } from '../../packages/cib/src/changes/replica.ts';
import { text } from '../../packages/cib/src/schema/values.ts';
import { requestsMax } from '../../packages/crm/src/member/client-requests.ts';
import { ticketAttributesMax, ticketsMax, ticketValueMax } from '../../packages/compat/src/tickets.ts';
import { streamsMax, streamsOfOneMax } from '../../packages/console/src/limits.ts';
import { configurationSchema, siteVotersMax } from '../../packages/daemon/src/configuration/configuration-schema.ts';
import { inputBounds } from '../../packages/daemon/src/host/policy/policy-inputs.ts';
import { frameBytesMax } from '../../packages/daemon/src/host/remote/remote-tls.ts';
import { journalFileBytes } from '../../packages/daemon/src/host/storage/journal.ts';
import { waitingMax } from '../../packages/alerts/src/recipient-queue.ts';
import { untoldMax } from '../../packages/remote/src/remote-node.ts';
import { levelIndexMax } from '../../packages/stonith/src/fencing/topology.ts';
import { read } from '../support/repository.ts';

/** A bound in the schema of the node's file, by the fields that lead to it. */
function bound(path: string): unknown {
  let found: unknown = configurationSchema;
  for (const field of path.split('.')) found = (found as Readonly<Record<string, unknown>>)[field];
  return found;
}

type Votes = Readonly<Record<string, { readonly maximum: number }>>;
/** As a schema writes it. */
const anyName = '^.*$';

const inUnit = (bytes: number): string => (bytes >= 1024 * 1024 ? `${bytes / 1024 / 1024} MiB` : `${bytes / 1024} KiB`);

const limits: Readonly<Record<string, unknown>> = {
  nodes: bound('properties.nodes.maxItems'),
  'links between nodes': bound('properties.links.maxItems'),
  'the CIB, configuration and status together, as JSON': inUnit(messageBytesCeiling),
  'one change or attribute update, as JSON': inUnit(messageBytesCeiling),
  'all parameters of a resource': inUnit(parameterBytesMax),
  'instances of a clone (`clone-max`), times the members of a cloned group': cloneInstancesMax,
  'replicas of a bundle': bundleReplicasMax,
  'characters in the name of a node or a cluster': bound('properties.node.maxLength'),
  'votes of a node': (bound('properties.quorum.properties.votes.patternProperties') as Votes)[anyName]?.maximum,
  'arbiters of a cluster': bound('properties.quorum.properties.device.properties.arbiter.maxItems'),
  'disks through which a node is fenced': bound('properties.disks.properties.devices.maxItems'),
  'levels of fencing': levelIndexMax,
  'characters in the value of a parameter': (text as { readonly maxLength?: number }).maxLength,
  'a score': INFINITY,
  'remote nodes, guest nodes and replicas with a primitive inside, together': connectedNodesMax,
  'probes on remote and guest nodes: nodes times resources': probesMax,
  'a message on the link to such a node': inUnit(frameBytesMax),
  'results that such a node keeps while no member is connected': untoldMax,
  'sites and arbiters that lend tickets': siteVotersMax,
  tickets: ticketsMax,
  [`attributes of a ticket, of ${inUnit(ticketValueMax)} each`]: ticketAttributesMax,
  'events that wait for a recipient of alerts': waitingMax,
  'requests that wait at one daemon': requestsMax,
  'sign-outs from the console that are remembered': revocationsMax,
  'pages of the console that are open at one node': streamsMax,
  'of them with one signing in': streamsOfOneMax,
  'earlier configurations': earlierConfigurationsMax,
  fencings: historyLengthMax,
  'inputs of decisions': inputBounds.countMax,
  'their size together': inUnit(inputBounds.bytesMax),
  'each of the two files with events': inUnit(journalFileBytes),
  "the beginning, and the end, of an agent's output": inUnit(outputLimitBytes),
};

test('docs/reference/limits.md states the limits of the code', () => {
  const rows = [...read('docs/reference/limits.md').matchAll(/^\| ([^|]+) \| ([^|]+) \|/gmu)]
    .map(([, what = '', most = '']) => [what, most] as const)
    .filter(([what]) => what !== 'what' && what !== '---');
  expect(Object.fromEntries(rows)).toEqual(
    Object.fromEntries(Object.entries(limits).map(([what, most]) => [what, String(most)])),
  );
});

test('the largest message that can be configured is the largest that messaging takes', () => {
  expect(bound('properties.message_max.maximum')).toBe(messageBytesCeiling);
});
