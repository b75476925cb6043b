/** Routes for the cluster and this member: status, messaging, quorum, network, keys and shutdown. */
import {
  type ConfirmRequest,
  type NetworkRequest,
  type RotateKeyRequest,
  type TestAlertsRequest,
  routes,
  selectMetrics,
} from '@systole/api';
import { networkReport } from '@systole/status/network-report';
import type { Backend } from '../request/backend.ts';
import { untilIdle } from '../request/until-idle.ts';
import { answerWith, type App, invalid, postRoute, refuse } from '../request/respond.ts';

const nodeNamePattern = /^[A-Za-z0-9]([A-Za-z0-9._-]{0,62}[A-Za-z0-9])?$/;

const waitMaxMs = 24 * 3_600_000;

export function clusterRoutes(app: App, backend: Backend): void {
  const { node } = backend;
  app.get(routes.status, async (context) => context.json(await context.var.access.currentStatus()));
  app.get(routes.metrics, async (context) =>
    context.text(selectMetrics(await backend.metrics(), context.req.query('deprecated'))),
  );
  app.get(routes.wait, async (context) => {
    const timeout = Math.min(waitMaxMs, Math.max(0, Number(context.req.query('timeout') ?? 30_000) || 0));
    return context.json({ isIdle: await untilIdle(backend, timeout, context.req.raw.signal) });
  });

  postRoute<TestAlertsRequest>(app, routes.testAlerts, 'testAlerts', ({ alert }, access) =>
    access.request({ type: 'testAlerts', ...(alert === undefined ? {} : { alert }) }),
  );

  app.get(routes.messaging, (context) =>
    context.json({ ...node.messagingStatus(backend.now()), names: names(backend) }),
  );
  app.post(routes.recordMessaging, async (context) => {
    const { access } = context.var;
    const refused = access.refusal({ type: 'all', right: 'write', what: 'write a messaging recording' });
    return refused === undefined ? context.json({ path: await backend.recordMessaging() }) : refuse(context, refused);
  });
  app.get(routes.network, (context) => context.json(networkReport(backend)));
  postRoute<NetworkRequest>(app, routes.network, 'network', ({ change, isDryRun = false }, access) =>
    access.request({ type: 'changeNetwork', change, isDryRun }),
  );
  app.get(routes.keys, (context) => context.json(node.keyStatus));
  postRoute<RotateKeyRequest>(app, routes.rotateKey, 'rotateKey', ({ without = [] }, access) =>
    access.request({ type: 'rotateKey', without }),
  );

  app.get(routes.remoteKey, (context) => {
    const { node: remote = '' } = context.req.query();
    const { access } = context.var;
    const refused = access.refusal({ type: 'all', right: 'write', what: `read the key of ${remote}` });
    if (refused !== undefined) return refuse(context, refused);
    if (!nodeNamePattern.test(remote)) return refuse(context, invalid(`"${remote}" is not a valid node name`));
    return context.json(backend.remoteKey(remote));
  });

  app.get(routes.quorum, (context) => {
    const { quorum, memory } = node.messagingStatus(backend.now());
    return context.json({ ...quorum, memory, names: names(backend) });
  });
  app.post(routes.quorumProceed, (context) =>
    answerWith(context, context.var.access.request({ type: 'quorumProceed' })),
  );
  app.post(routes.quorumForce, (context) => answerWith(context, context.var.access.request({ type: 'quorumForce' })));

  postRoute<ConfirmRequest>(app, routes.readmit, 'confirm', ({ target }, access) =>
    access.request({ type: 'readmit', node: target }),
  );
  app.post(routes.shutDown, (context) => {
    const { access } = context.var;
    const what = `stop the daemon of ${node.self}`;
    const refused = access.refusal({ type: 'all', right: 'write', what });
    if (refused !== undefined) return refuse(context, refused);
    backend.record('info', 'access.used', `${access.caller.user}: ${what}`, { user: access.caller.user });
    backend.shutDown();
    return context.json({});
  });
}

/** Maps messaging's node ids to names. */
const names = ({ node, now }: Backend): Readonly<Record<string, string>> => {
  const { view, node: self, peers } = node.messagingStatus(now());
  const ids = [self, ...peers.map((peer) => peer.node), ...view.members.map((member) => member.node)];
  return Object.fromEntries(ids.map((id) => [String(id), node.nodeName(id) ?? `#${id}`]));
};
