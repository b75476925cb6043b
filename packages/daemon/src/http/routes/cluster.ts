/** Routes for the cluster and this member: status, messaging, quorum, network, keys, takeover and shutdown. */
import type { Gathered, StatusReport } from '@systole/api';
import { ok } from '@systole/kernel';
import { networkReport } from '@systole/status/network-report';
import { unpackAnswers } from '../../host/answers/unpack-answers.ts';
import type { Backend } from '../request/backend.ts';
import type { Outcome, SomeHandlers } from '../request/dispatch.ts';
import { invalid } from '../request/respond.ts';
import { untilIdle } from '../request/until-idle.ts';

const nodeNamePattern = /^[A-Za-z0-9]([A-Za-z0-9._-]{0,62}[A-Za-z0-9])?$/;

const waitMaxMs = 24 * 3_600_000;

export function clusterHandlers(backend: Backend) {
  const { node } = backend;
  /** Concurrent requests share a report, and therefore its JSON. */
  const serialized = new WeakMap<StatusReport, Buffer<ArrayBuffer>>();
  return {
    getStatus: async ({ access, query }) => {
      const value = await (query.output === 'false' ? access.withoutOutput() : access).currentStatus();
      return { ok: true, value, json: serialized.getOrInsertComputed(value, () => Buffer.from(JSON.stringify(value))) };
    },
    getMetrics: async ({ context }) => context.text(await backend.metrics()),
    waitUntilIdle: async ({ query, context }) => {
      const timeout = Math.min(waitMaxMs, Math.max(0, Number(query.timeout ?? 30_000) || 0));
      return ok({ isIdle: await untilIdle(backend, timeout, context.req.raw.signal) });
    },
    testAlerts: { forward: ({ body }) => ({ type: 'testAlerts', ...body }) },

    getMessaging: () => ok({ ...node.messagingStatus(backend.now()), names: names(backend) }),
    recordMessaging: async () => ok({ path: await backend.recordMessaging() }),
    getNetwork: () => ok(networkReport(backend)),
    changeNetwork: { forward: ({ body }) => ({ type: 'changeNetwork', isDryRun: false, ...body }) },
    getKeys: () => ok(node.keyStatus),
    rotateKey: { forward: ({ body }) => ({ type: 'rotateKey', without: [], ...body }) },
    getRemoteKey: ({ query: { node: remote = '' } }) =>
      nodeNamePattern.test(remote) ? ok(backend.remoteKey(remote)) : invalid(`"${remote}" is not a valid node name`),

    getQuorum: () => {
      const { quorum, memory } = node.messagingStatus(backend.now());
      return ok({ ...quorum, memory, names: names(backend) });
    },
    proceedWithoutNodes: { forward: () => ({ type: 'quorumProceed' }) },
    forceQuorum: { forward: () => ({ type: 'quorumForce' }) },

    readmitNode: { forward: ({ body }) => ({ type: 'readmit', node: body.target }) },
    takeOver: async ({ body: { orders }, access }) => {
      const answer = await access.request({ type: 'gather', question: { what: 'takeover', orders } });
      return (await unpackAnswers(answer)) as Outcome<Gathered>;
    },
    shutDown: ({
      access: {
        caller: { user },
      },
    }) => {
      backend.record('info', 'access.used', `${user}: stop the daemon of ${node.self}`, { user });
      backend.shutDown();
      return ok({});
    },
  } satisfies SomeHandlers;
}

/** Maps messaging's node ids to names. */
const names = ({ node, now }: Backend): Readonly<Record<string, string>> => {
  const { view, node: self, peers } = node.messagingStatus(now());
  const ids = [self, ...peers.map((peer) => peer.node), ...view.members.map((member) => member.node)];
  return Object.fromEntries(ids.map((id) => [String(id), node.nodeName(id) ?? `#${id}`]));
};
