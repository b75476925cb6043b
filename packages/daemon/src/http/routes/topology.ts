/** Routes behind the console's dependency graph and its page of load balancers. */
import { consoleRoutes, type Gathered, type LoadBalancers } from '@systole/api';
import { dependenciesOf } from '@systole/diagnostics/decision/dependencies';
import { SystoleError } from '@systole/kernel';
import { unpackAnswers } from '../../host/answers/unpack-answers.ts';
import { loadBalancersIn } from '@systole/status/load-balancers';
import type { Backend } from '../request/backend.ts';
import { type App, readerRoute } from '../request/respond.ts';

/** All open pages share one cluster query for this long, because each query starts a process on every director. */
const reportsCachedMs = 2000;

export function topologyRoutes(app: App, backend: Backend): void {
  let cached: { readonly at: number; readonly reports: Promise<Gathered> } | undefined;

  app.get(consoleRoutes.dependencies, (context) => context.json(dependenciesOf(context.var.access.configuration())));

  readerRoute(app, consoleRoutes.loadBalancers, 'read the state of load balancers', async (context) => {
    const configured = loadBalancersIn(backend.node.cib.configuration);
    if (configured.length === 0) return context.json({ balancers: [], missing: [] } satisfies LoadBalancers);
    if (cached === undefined || backend.now() - cached.at > reportsCachedMs)
      cached = { at: backend.now(), reports: queryDirectors(backend) };
    const { parts, missing } = await cached.reports;
    const directors = parts
      .toSorted((a, b) => (a.node < b.node ? -1 : 1))
      .flatMap(({ node, directors: reports = [] }) => reports.map((report) => ({ ...report, node })));
    const balancers = configured.map(({ id, parameters }) => {
      const drain = parameters.flatMap(({ pairs }) => pairs).find(({ name }) => name === 'drain')?.value;
      return {
        resource: id,
        drain: drain?.match(/[^\s,]+/g) ?? [],
        directors: directors.filter(({ resource }) => resource === id),
      };
    });
    return context.json({ balancers, missing } satisfies LoadBalancers);
  });
}

/** @throws SystoleError if the members cannot be queried. */
async function queryDirectors({ request }: Backend): Promise<Gathered> {
  const answer = await unpackAnswers(await request({ type: 'gather', question: { what: 'directors' } }));
  if (!answer.ok) throw new SystoleError(answer.code, answer.message);
  return answer.value as Gathered;
}
