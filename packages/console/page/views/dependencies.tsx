/** The dependency graph. Selecting a resource explains its placement and lists its constraints. */
import type { Dependencies as Configured, Dependency } from '@systole/api';
import { consoleRoutes } from '@systole/api/console';
import { MousePointerClick, SearchX, Workflow } from 'lucide';
import type { JSX } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { useCluster } from '../cluster.ts';
import { Filters, SearchField } from '../components/fields.tsx';
import { Card, Empty, PageHeader, Pending, ShortList, usePaged } from '../components/layout.tsx';
import { Placement } from '../components/placement.tsx';
import { type Loaded, useConfigurationVersion, useQuery, useWidth } from '../hooks.ts';
import { connectedParts, type Graph, graphOf, neighbourhood, ownersOf } from '../model/graph.ts';
import { isProblem } from '../model/states.ts';
import { pathTo, updateQuery } from '../router.ts';
import { GraphDrawing, type LayOut } from './graph-drawing.tsx';

/** A larger connected part is cut down to the surroundings of one resource: more is unreadable, and slow to lay out. */
const boxesMax = 40;

function useLayoutEngine(): Loaded<LayOut> {
  const [engine, setEngine] = useState<Loaded<LayOut>>({});
  useEffect(() => {
    import('../model/graph-layout.ts').then(
      ({ layOut }) => setEngine({ data: layOut }),
      () => setEngine({ error: 'the graph layout could not be loaded from this node; reload the page' }),
    );
  }, []);
  return engine;
}

export function Dependencies({ query }: { readonly query: URLSearchParams }): JSX.Element {
  const { instances } = useCluster();
  const configured = useQuery<Configured>(consoleRoutes.dependencies, useConfigurationVersion());
  const engine = useLayoutEngine();
  const canvas = useRef<HTMLDivElement>(null);
  const availableWidth = useWidth(canvas);
  const { data } = configured;
  const [selected, find] = [query.get('selected') ?? '', query.get('find') ?? ''];
  // The part of a linked resource is shown first. Later selections must not move boxes under the pointer.
  const [linked] = useState(selected);
  const parts = useMemo(() => (data === undefined ? [] : connectedParts(graphOf(data))), [data]);
  const owners = useMemo(() => ownersOf(data?.resources ?? []), [data]);
  const byBox = Map.groupBy(instances, ({ row, name }) => row.within ?? name);
  const hasProblem = (id: string): boolean => byBox.get(id)?.some(isProblem) === true;
  const text = find.trim().toLowerCase();
  const matchIn = ({ boxes }: Graph): string | undefined =>
    boxes.find(({ id, members }) => [id, ...members].some((name) => name.toLowerCase().includes(text)))?.id;
  const rankOf = ({ boxes }: Graph): number => {
    if (parts.length > 12 && boxes.some(({ id }) => id === owners.get(linked))) return 0;
    return (boxes.some(({ id }) => hasProblem(id)) ? 1 : 3) + (boxes.length > 1 ? 0 : 1);
  };
  const found = parts
    .filter((part) => matchIn(part) !== undefined)
    .map((part) => ({ part, rank: rankOf(part) }))
    .toSorted((a, b) => a.rank - b.rank);
  const { shown, more } = usePaged(found, 12);
  const centreOf = (part: Graph): string =>
    (text === '' ? undefined : matchIn(part)) ??
    (part.boxes.find(({ id }) => id === owners.get(selected)) ?? part.boxes.find(({ id }) => hasProblem(id)))?.id ??
    part.boxes[0]?.id ??
    '';
  const { data: layOut } = engine;
  return (
    <>
      <PageHeader title="Dependencies" description="Arrows lead from a resource to the resources that depend on it.">
        <Filters>
          <SearchField label="Search resources" value={find} onChange={(value) => updateQuery({ find: value })} />
        </Filters>
      </PageHeader>
      <div class="columns graph-columns">
        <div class="card flush">
          <div class="graph" ref={canvas}>
            <Pending query={data === undefined ? configured : engine} />
            {data?.resources.length === 0 && <Empty icon={Workflow}>No resources are configured.</Empty>}
            {parts.length > 0 && found.length === 0 && <Empty icon={SearchX}>No resources match.</Empty>}
            {layOut !== undefined &&
              shown.map(({ part }) => (
                <div key={part.boxes[0]?.id} class="graph-part">
                  {part.boxes.length > boxesMax && (
                    <p class="muted">
                      Showing the {boxesMax} of {part.boxes.length} connected resources nearest to {centreOf(part)}.
                    </p>
                  )}
                  <GraphDrawing
                    graph={part.boxes.length > boxesMax ? neighbourhood(part, centreOf(part), boxesMax) : part}
                    instances={byBox}
                    selected={selected}
                    onSelect={(name) => updateQuery({ selected: name })}
                    layOut={layOut}
                    availableWidth={availableWidth}
                  />
                </div>
              ))}
          </div>
          <div class="card-footer">
            <p class="legend">
              <span>
                <span class="line-sample" /> mandatory
              </span>
              <span>
                <span class="line-sample optional" /> preferred
              </span>
              <span>Group members start from top to bottom.</span>
            </p>
            {more}
          </div>
        </div>
        {selected === '' ? (
          <div class="card">
            <Empty icon={MousePointerClick}>Select a resource to see why it runs where it does.</Empty>
          </div>
        ) : (
          <Selection
            key={selected}
            name={selected}
            constraints={(data?.constraints ?? []).filter(({ primary, dependent }) =>
              [primary, dependent].some((id) => owners.get(id) === owners.get(selected)),
            )}
          />
        )}
      </div>
    </>
  );
}

function Selection({
  name,
  constraints,
}: {
  readonly name: string;
  readonly constraints: readonly Dependency[];
}): JSX.Element {
  const panel = useRef<HTMLDivElement>(null);
  // On a phone the panel is below the graph.
  useEffect(() => panel.current?.scrollIntoView({ block: 'nearest' }), []);
  return (
    <div class="stack selection" ref={panel} aria-live="polite">
      <Card title={`Placement of ${name}`} aside={<a href={pathTo('resource', name)}>View {name}</a>}>
        <Placement name={name} />
      </Card>
      {constraints.length > 0 && (
        <Card title="Constraints">
          <ShortList>
            {constraints.map(({ id, text }) => (
              <li key={`${id} ${text}`}>
                {text} <div class="legend">{id}</div>
              </li>
            ))}
          </ShortList>
        </Card>
      )}
    </div>
  );
}
