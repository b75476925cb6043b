/** The sidebar, which becomes a top bar with a menu on narrow screens. */
import type { ServiceRow } from '@systole/api';
import type { KnownHello } from '@systole/api/console';
import {
  Boxes,
  CalendarCheck,
  ChartGantt,
  CircleUser,
  FileCog,
  LayoutDashboard,
  Menu,
  Split,
  Workflow,
  X,
} from 'lucide';
import type { JSX } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { StaleContext, useCluster, useIsReadOnly } from '../cluster.ts';
import { Select } from '../components/fields.tsx';
import { Icon, Logo } from '../components/icon.tsx';
import { ErrorMessage } from '../components/layout.tsx';
import { StatusIcon } from '../components/status.tsx';
import { stateStyles } from '../model/services.ts';
import { isProblem, nodeState } from '../model/states.ts';
import { pathTo, type Route } from '../router.ts';
import { setTheme, storedTheme } from '../theme.ts';

const pages = {
  overview: ['Services', LayoutDashboard],
  resources: ['Resources', Boxes],
  dependencies: ['Dependencies', Workflow],
  'load-balancers': ['Load balancers', Split],
  timeline: ['Timeline', ChartGantt],
  availability: ['Availability', CalendarCheck],
  configuration: ['Configuration', FileCog],
} as const;

/** Larger clusters list their nodes on the overview only. */
const listedNodesMax = 8;

function sectionOf(route: Route, services: readonly ServiceRow[]): string {
  if (route.page === 'resource') return services.some(({ name }) => name === route.name) ? 'overview' : 'resources';
  if (route.page.startsWith('edit-')) return 'overview';
  return route.page === 'edit' ? 'configuration' : route.page;
}

export function titleOf(route: Route): string {
  if ('name' in route) return route.name;
  if (route.page === 'unknown') return 'Page not found';
  if (route.page === 'edit-service' || route.page === 'edit-release' || route.page === 'edit-restore')
    return pages.overview[0];
  return pages[route.page === 'edit' ? 'configuration' : route.page][0];
}

interface Props {
  readonly route: Route;
  readonly hello: KnownHello;
  readonly signOut: (everywhere: boolean) => Promise<void>;
}

export function Navigation({ route, hello, signOut }: Props): JSX.Element {
  const { status, instances } = useCluster();
  const isStale = useContext(StaleContext);
  const isReadOnly = useIsReadOnly();
  const [isOpen, setIsOpen] = useState(false);
  const hasBalancers = status.resources.some(({ agent }) => agent === 'ocf:systole:ipvs');
  const problems: Readonly<Record<string, number>> = {
    overview: status.services.filter(({ state }) => stateStyles[state].tone === 'error').length,
    resources: instances.filter(isProblem).length,
  };
  const current = (isCurrent: boolean): object => (isCurrent ? { 'aria-current': 'page' } : {});
  return (
    <header class={isOpen ? 'sidebar open' : 'sidebar'} onKeyDown={({ key }) => key === 'Escape' && setIsOpen(false)}>
      <a href="/" class="home" onClick={() => setIsOpen(false)}>
        <Logo />
      </a>
      <div class="connection">
        <strong>{status.cluster}</strong>
        <span>
          <span class={isStale ? 'dot error' : 'dot ok'} /> {isStale ? 'Disconnected' : `Live from ${hello.node}`}
          {isReadOnly && (
            <>
              {' '}
              <span class="tag">Read-only</span>
            </>
          )}
        </span>
      </div>
      <button type="button" class="menu" aria-label="Menu" aria-expanded={isOpen} onClick={() => setIsOpen(!isOpen)}>
        <Icon of={isOpen ? X : Menu} />
      </button>
      <nav aria-label="Main" onClick={() => setIsOpen(false)}>
        {Object.entries(pages)
          .filter(([page]) => page !== 'load-balancers' || hasBalancers)
          .map(([page, [title, icon]]) => (
            <a
              key={page}
              href={page === 'overview' ? '/' : `/${page}`}
              {...current(page === sectionOf(route, status.services))}
            >
              <Icon of={icon} />
              {title}
              {(problems[page] ?? 0) > 0 && (
                <span class="counter" aria-hidden="true">
                  {problems[page]}
                </span>
              )}
            </a>
          ))}
        {status.nodes.length <= listedNodesMax && (
          <>
            <p>Nodes</p>
            {status.nodes.map((node) => (
              <a
                key={node.name}
                href={pathTo('node', node.name)}
                {...current(route.page === 'node' && route.name === node.name)}
              >
                <StatusIcon tone={nodeState(node).tone} />
                {node.name}
              </a>
            ))}
          </>
        )}
      </nav>
      <Account hello={hello} signOut={signOut} />
    </header>
  );
}

const themes = [
  ['', 'System theme'],
  ['light', 'Light theme'],
  ['dark', 'Dark theme'],
] as const;

function Account({ hello, signOut }: Omit<Props, 'route'>): JSX.Element {
  const [error, setError] = useState<string>();
  const leave = (everywhere: boolean): void =>
    void signOut(everywhere).catch((cause: unknown) => setError((cause as Error).message));
  return (
    <details class="account">
      <summary>
        <Icon of={CircleUser} />
        {hello.user}
      </summary>
      <div class="stack">
        <Select label="Theme" value={storedTheme()} options={themes} onChange={setTheme} />
        <button type="button" class="button" onClick={() => leave(false)}>
          Sign out
        </button>
        {hello.isReadOnly !== true && (
          <button type="button" class="button" onClick={() => leave(true)}>
            Sign out everywhere
          </button>
        )}
        {error !== undefined && <ErrorMessage text={`other browsers may still be signed in: ${error}`} />}
        <p class="muted">Systole {hello.release}</p>
      </div>
    </details>
  );
}
