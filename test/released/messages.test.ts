/**
 * The messages between nodes and the records on disk. Clusters are upgraded node by node, and a node may be downgraded,
 * so this release and the previous one must each read what the other has written.
 */
import { checkMessage as checkControllerMessage } from '@systole/crm';
import { decodeReport, decodeVerdict } from '@systole/quorum';
import { readKeyMessage } from '../../packages/messaging/src/keys/key-messages.ts';
import { ConnectionSharing } from '../../packages/node/src/addresses/connection-sharing.ts';
import { ClusterQueries, readClusterQuery } from '../../packages/node/src/routing/cluster-query.ts';
import { readEnvelope } from '../../packages/node/src/routing/submissions.ts';
import { checkMessage as checkFencerMessage } from '../../packages/stonith/src/contract/check-message.ts';
import { expect, test } from 'vitest';
import { expectCompatible, recorded } from './compare.ts';
import { arbiter, messages, queries, records } from './examples.ts';

test('messages between nodes keep their fields', () => {
  expectCompatible('messages', { messages, queries, arbiter });
});

test('records on disk keep their fields', () => {
  expectCompatible('records', records);
});

test('a cluster query uses the same messages as before', () => {
  const [asking, asked] = [new ClusterQueries('n1'), new ClusterQueries('n2')];
  const question = asking.ask('r1', queries.events, ['n1', 'n2']).messages;
  const answer = asked.collected('n1/1', 'n1', 'packed').messages;
  expectCompatible('cluster-query', { question, answer });
});

test('a list of connections keeps its fields', () => {
  const sharing = new ConnectionSharing();
  sharing.update(new Map([['web-ip', 'sole']]), 1, 0);
  sharing.observe('web-ip', ['c00002640050c6336407c000']);
  expectCompatible('connections', { message: sharing.takeMessage(sharing.wakeAt) });
});

const bytes = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value));
const readers: Readonly<Record<string, (message: unknown) => unknown>> = {
  crm: (message) => checkControllerMessage(message),
  stonith: (message) => checkFencerMessage(message),
  keys: readKeyMessage,
  files: (message) => message, // accepted without validation
};
const {
  messages: sent = {},
  queries: asked = {},
  arbiter: told = {},
} = recorded('messages') as {
  readonly messages?: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
  readonly queries?: Readonly<Record<string, unknown>>;
  readonly arbiter?: Readonly<Record<string, unknown>>;
};

test.for(
  Object.entries(sent).flatMap(([to, kinds]) =>
    Object.entries(kinds).map(([kind, message]) => [to, kind, message] as const),
  ),
)('%s understands %s as the previous release sends it', ([to, , message]) => {
  expect(readEnvelope(bytes({ to, message }))).toEqual({ to, message });
  const read = readers[to]?.(message);
  expect([message, { ok: true, value: message }]).toContainEqual(read);
});

test('cluster queries and arbiter datagrams are understood as the previous release sends them', () => {
  for (const query of Object.values(asked)) expect(readClusterQuery(query)).toEqual(query);
  expect(decodeReport(bytes(told['report']))).toEqual(told['report']);
  expect(decodeVerdict(bytes(told['verdict']))).toEqual(told['verdict']);
});
