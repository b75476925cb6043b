/** The console's routes that need the whole CIB: explanations, the configuration and node details. */
import { type ConfigurationText, consoleRoutes, type LinkFacts, type NodeFacts } from '@systole/api';
import { resourceIdOf } from '@systole/cib';
import { defined, SystoleError } from '@systole/kernel';
import { networkReport } from '@systole/status/network-report';
import type { Backend } from '../request/backend.ts';
import { memberDifferences } from '../request/member-differences.ts';
import { type App, readerRoute, refuse } from '../request/respond.ts';
import { visibleNames, withoutHistories } from '../request/visible-names.ts';
import { withoutNames } from '../request/without-names.ts';
import { askNow, presentOf } from '../request/present.ts';

export function questionRoutes(app: App, backend: Backend): void {
  const { answers, node, status } = backend;

  app.get(consoleRoutes.why, async (context) => {
    const { access } = context.var;
    const { about = '', node: only } = context.req.query();
    if (about === '') throw new SystoleError('invalid', 'the parameter about is required: a resource or a node');
    const report = await access.currentStatus();
    const isVisible = (wanted: string): boolean =>
      report.nodes.some(({ name }) => name === wanted) || visibleNames(node.cib, access.caller).resources.has(wanted);
    // A hidden resource gets the same response as one that does not exist.
    if (!access.readsAll && !isVisible(resourceIdOf(about)))
      throw new SystoleError('notFound', `there is no resource and no node "${about}"`);
    const question = { type: 'why', about, ...defined({ node: only }) } as const;
    const outcome = await askNow(backend, question, `systole explain ${about}`);
    if (!outcome.ok) return refuse(context, outcome);
    return context.json(withoutNames(outcome.value, access.hiddenNames()));
  });

  app.get(consoleRoutes.configuration, async (context) => {
    const { access } = context.var;
    const epoch = context.req.query('epoch');
    const earlier = epoch === undefined ? undefined : node.controller.replica.configurationAt(Number(epoch));
    if (earlier?.ok === false) throw new SystoleError('notFound', earlier.error);
    const cib = withoutHistories(node.cib);
    const configuration = earlier === undefined ? access.configuration() : access.earlier(earlier.value);
    const { present } = presentOf(backend);
    const outcome = await answers.ask({ type: 'print' }, { ...cib, configuration }, present, 'systole configure show');
    if (!outcome.ok) return refuse(context, outcome);
    const { adminEpoch, epoch: now, updates } = cib.version;
    const version = epoch === undefined ? `${adminEpoch}.${now}.${updates}` : `${adminEpoch}.${epoch}`;
    return context.json({ version, items: outcome.value } satisfies ConfigurationText);
  });

  readerRoute(app, consoleRoutes.node, 'read node details', async (context) => {
    const name = context.req.query('name') ?? node.self;
    if (!(await status.current()).nodes.some((row) => row.name === name))
      throw new SystoleError('notFound', `there is no node "${name}"`);
    const addresses = Object.values(networkReport(backend).members?.find((one) => one.name === name)?.addresses ?? {});
    const answer: NodeFacts = {
      addresses,
      links: linksOf(backend, name),
      ...(await memberDifferences(backend, name)),
    };
    return context.json(answer);
  });
}

/** This node's links to the named node, or to all peers if the name is its own. */
const linksOf = ({ node, now }: Backend, name: string): readonly LinkFacts[] =>
  node.messagingStatus(now()).peers.flatMap(({ node: id, links }) => {
    const peer = node.nodeName(id) ?? `#${id}`;
    if (name !== node.self && name !== peer) return [];
    return links.map(({ link, up, rttMs, loss }) => ({ peer, link, isUp: up, ...defined({ rttMs }), loss }));
  });
