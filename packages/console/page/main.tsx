/** Entry point of the console: a single-page application that follows the cluster live. */
import type { ConsoleStatus, KnownHello } from '@systole/api/console';
import { type JSX, render } from 'preact';
import { useCallback, useContext, useEffect, useMemo, useState } from 'preact/hooks';
import { ActionFlow, type Proposal, type SentAction } from './action-flow.ts';
import { post } from './api.ts';
import {
  CeilingContext,
  ClusterContext,
  MayReadLogsContext,
  RestrictedContext,
  StaleContext,
  useCluster,
  useIsReadOnly,
  useMayConfigure,
} from './cluster.ts';
import { OpenActionContext } from './components/action.tsx';
import { Announcements } from './components/announcements.tsx';
import { PageHeader } from './components/layout.tsx';
import { useClock } from './hooks.ts';
import { classify } from './model/states.ts';
import { type Route, useRoute } from './router.ts';
import { Session, type SessionState } from './session.ts';
import { applyStoredTheme } from './theme.ts';
import { ActionDialog } from './views/action-dialog.tsx';
import { Availability } from './views/availability.tsx';
import { Configuration } from './views/configuration.tsx';
import { ConnectionBanner } from './views/connection-banner.tsx';
import { Dependencies } from './views/dependencies.tsx';
import { DeployForm } from './views/deploy-form.tsx';
import { Edit } from './views/edit.tsx';
import { forgetInput } from './views/editing.tsx';
import { LoadBalancers } from './views/load-balancers.tsx';
import { Navigation, titleOf } from './views/navigation.tsx';
import { Node } from './views/node.tsx';
import { Overview } from './views/overview.tsx';
import { Resource } from './views/resource.tsx';
import { Resources } from './views/resources.tsx';
import { RestoreForm } from './views/restore-form.tsx';
import { Service } from './views/service.tsx';
import { ServiceCommands } from './views/service-commands.tsx';
import { ServiceEditor } from './views/service-form.tsx';
import { Connecting, SignIn } from './views/sign-in.tsx';
import { Timeline } from './views/timeline.tsx';
import { Wall } from './views/wall.tsx';

const session = new Session();

function App(): JSX.Element {
  const [state, setState] = useState(session.state);
  useEffect(() => {
    setState(session.state);
    return session.subscribe(() => setState(session.state));
  }, []);
  const { phase, status, hello, signInMethods, problem } = state;
  if (hello !== undefined) forgetInput(hello.user);
  if (phase === 'signIn') return <SignIn methods={signInMethods} problem={problem} onDone={() => session.signedIn()} />;
  if (status === undefined || hello === undefined) return <Connecting problem={problem} />;
  return <Console state={state} status={status} hello={hello} />;
}

/** At most one action is open at a time, on whichever page. */
function useActionFlow(handedOver: SentAction | undefined): {
  readonly flow: ActionFlow | undefined;
  readonly open: (proposal: Proposal) => void;
  readonly close: () => void;
} {
  const [flow, setFlow] = useState<ActionFlow>();
  const [, setStage] = useState<ActionFlow['stage']>();
  useEffect(() => session.subscribe(() => flow?.statusChanged()), [flow]);
  const open = useCallback((action: Proposal | SentAction): void => {
    const status = (): SessionState['status'] => session.state.status;
    const pause = (): Promise<unknown> => new Promise((resolve) => setTimeout(resolve, 1000));
    const next = new ActionFlow(action, { post, status, now: Date.now, pause }, () => setStage(next.stage));
    setFlow(next);
  }, []);
  useEffect(() => {
    if (handedOver !== undefined) open(handedOver);
  }, [handedOver]);
  const close = (): void => {
    flow?.detach();
    setFlow(undefined);
  };
  return { flow, open, close };
}

interface ConsoleProps {
  readonly state: SessionState;
  readonly status: ConsoleStatus;
  readonly hello: KnownHello;
}

function Console({ state, status, hello }: ConsoleProps): JSX.Element {
  const { route, query } = useRoute();
  const { flow, open, close } = useActionFlow(state.handedOver);
  const { eventCount, staleSince, isOutdated, signInMethods } = state;
  const isStale = staleSince !== undefined;
  const tick = useClock(30_000);
  const instances = useMemo(() => classify(status.resources), [status.resources]);
  const draft = flow?.proposal?.draft;
  // It may not exist yet.
  const service = draft !== undefined && 'service' in draft ? draft.service : undefined;
  const cluster = useMemo(() => {
    const resources = instances.flatMap(({ name, row }) => [name, row.within ?? name]);
    const names = new Set([...resources, ...status.nodes.map(({ name }) => name), hello.user, service ?? []].flat());
    return { status, instances, names, eventCount, now: Date.now() };
  }, [status, instances, eventCount, tick, hello.user, service]);
  useEffect(() => {
    const errors = status.incidents.filter(({ level }) => level === 'down' || level === 'error').length;
    const prefix = isStale ? 'Disconnected · ' : errors === 0 ? '' : `✖ ${errors} · `;
    document.title = `${prefix}${titleOf(route)} · ${status.cluster} · Systole`;
    if (isOutdated === true && flow === undefined && !route.page.startsWith('edit')) location.reload();
  });
  const sent = flow !== undefined && 'sent' in flow.stage ? flow.stage.sent : undefined;
  const banner = <ConnectionBanner state={state} hello={hello} openAt={(origin) => session.openAt(origin, sent)} />;
  const isWall = route.page === 'overview' && query.has('wall');
  return (
    <ClusterContext.Provider value={cluster}>
      <StaleContext.Provider value={isStale}>
        <OpenActionContext.Provider value={isStale ? undefined : open}>
          <CeilingContext.Provider value={hello.isReadOnly === true ? 'look' : hello.may}>
            <RestrictedContext.Provider value={hello.isRestricted === true}>
              <MayReadLogsContext.Provider value={hello.isRestricted !== true && hello.isReadOnly !== true}>
                {isWall ? (
                  <Wall staleSince={staleSince} />
                ) : (
                  <div class={isStale ? 'app stale' : 'app'}>
                    <Navigation route={route} hello={hello} signOut={(everywhere) => session.signOut(everywhere)} />
                    <main>
                      {banner}
                      <div class="page" key={`${route.page} ${titleOf(route)}`}>
                        <Page route={route} query={query} />
                      </div>
                      <Announcements />
                    </main>
                    {flow !== undefined && (
                      <ActionDialog
                        key={flow}
                        flow={flow}
                        signInMethods={signInMethods}
                        banner={banner}
                        open={open}
                        close={close}
                      />
                    )}
                  </div>
                )}
              </MayReadLogsContext.Provider>
            </RestrictedContext.Provider>
          </CeilingContext.Provider>
        </OpenActionContext.Provider>
      </StaleContext.Provider>
    </ClusterContext.Provider>
  );
}

interface PageProps {
  readonly route: Route;
  readonly query: URLSearchParams;
}

function Page({ route, query }: PageProps): JSX.Element {
  const { services } = useCluster().status;
  const [isReadOnly, isRestricted] = [useIsReadOnly(), useContext(RestrictedContext)];
  const mayConfigure = useMayConfigure();
  if (route.page.startsWith('edit') && isReadOnly)
    return <PageHeader title="Not permitted" description="This session is read-only." />;
  if (route.page.startsWith('edit') && isRestricted)
    return (
      <PageHeader title="Not permitted" description="Changing the configuration requires a role with “write cib”." />
    );
  if (route.page.startsWith('edit-') && !mayConfigure)
    return (
      <PageHeader title="Not permitted" description="The console on this node may only operate existing services." />
    );
  switch (route.page) {
    case 'overview':
      return <Overview />;
    case 'resources':
      return <Resources query={query} />;
    case 'resource': {
      const service = services.find(({ name }) => name === route.name);
      return service === undefined ? <Resource name={route.name} /> : <Service service={service} />;
    }
    case 'node':
      return <Node name={route.name} />;
    case 'dependencies':
      return <Dependencies query={query} />;
    case 'load-balancers':
      return <LoadBalancers />;
    case 'timeline':
      return <Timeline query={query} />;
    case 'availability':
      return <Availability query={query} />;
    case 'configuration':
      return <Configuration query={query} />;
    case 'edit':
      return <Edit key={`${query.get('kind')} ${query.get('id')}`} query={query} />;
    case 'edit-service':
      return <ServiceEditor key={query.get('name')} name={query.get('name') ?? undefined} />;
    case 'edit-release':
      return (
        <DeployForm key={query.get('name')} name={query.get('name') ?? ''}>
          <ServiceCommands service={query.get('name') ?? ''} />
        </DeployForm>
      );
    case 'edit-restore':
      return <RestoreForm key={query.get('name')} name={query.get('name') ?? ''} />;
    case 'unknown':
      return <PageHeader title="Page not found" description={<a href="/">Go to the services</a>} />;
  }
}

applyStoredTheme();
render(<App />, document.body);
void session.start();
