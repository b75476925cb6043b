/** A resource that is not a whole service: its state and problems, the actions on it, and why it runs where it does. */
import type { JSX } from 'preact';
import { useCluster } from '../cluster.ts';
import { Card, PageHeader, ShortList } from '../components/layout.tsx';
import { Placement, WhyHere } from '../components/placement.tsx';
import { Problems } from '../components/problems.tsx';
import { Badge } from '../components/status.tsx';
import { listOf } from '../format.ts';
import { groupOf } from '../model/resource-tree.ts';
import { serviceOf } from '../model/services.ts';
import { instancesNamed, nodesOf, onlineNodes, worstOf } from '../model/states.ts';
import { pathTo } from '../router.ts';
import { InstanceRow, RelatedLinks } from './related.tsx';
import { MoveMenu, ResourceActions } from './resource-actions.tsx';
import { ResourceLogs } from './resource-logs.tsx';

export function Resource({ name }: { readonly name: string }): JSX.Element {
  const { status, instances: all } = useCluster();
  const instances = instancesNamed(all, name);
  const worst = worstOf(instances);
  const names = new Set([name, ...instances.map((one) => one.name)]);
  const problems = status.incidents.filter(({ resources }) => resources.some((one) => names.has(one)));
  const { within, agent } = worst?.row ?? {};
  const family = within === undefined ? instances : instancesNamed(all, within);
  const nodes = nodesOf(instances);
  const parent = serviceOf(status.services, name)?.name ?? within;
  const description = (
    <>
      {[worst?.name === name ? agent : '', nodes.length === 0 ? '' : `on ${listOf(nodes)}`].filter(Boolean).join(' ')}
      {parent !== undefined && parent !== name && (
        <>
          {' '}
          · part of <a href={pathTo('resource', parent)}>{parent}</a>
        </>
      )}
    </>
  );
  return (
    <>
      <PageHeader
        title={name}
        badge={worst && <Badge tone={worst.tone}>{worst.label}</Badge>}
        description={description}
      >
        {instances.length > 0 && (
          <ResourceActions name={name} instances={instances}>
            <Move name={name} within={within} />
          </ResourceActions>
        )}
      </PageHeader>
      <Problems problems={problems} subject={name} />
      <div class="columns">
        <WhyHere isRunning={nodes.length > 0}>
          <Placement name={name} offered={problems.flatMap(({ remedies }) => remedies.map(({ command }) => command))} />
        </WhyHere>
        <div class="stack">
          {family.length > 1 && (
            <Card title={`Members of ${within ?? name}`}>
              <ShortList>
                {family.map((one, index) => (
                  <InstanceRow
                    key={`${one.row.id} ${index}`}
                    instance={one}
                    note={one.row.nodes.length === 0 ? '' : `on ${listOf(one.row.nodes)}`}
                  />
                ))}
              </ShortList>
            </Card>
          )}
          <RelatedLinks name={name} isResource />
        </div>
      </div>
      {instances.length > 0 && <ResourceLogs key={name} name={name} />}
    </>
  );
}

/** A group member moves with its whole group. A resource that is active on several nodes cannot be moved. */
function Move({ name, within }: { readonly name: string; readonly within: string | undefined }): JSX.Element | null {
  const { status, instances } = useCluster();
  const group = groupOf(instances, name)?.name;
  const moved = within ?? name;
  const [source, ...others] = nodesOf(instancesNamed(instances, moved).filter(({ row }) => row.role !== 'Unpromoted'));
  const targets = onlineNodes(status.nodes).filter((node) => node !== source);
  if (source === undefined || others.length > 0 || targets.length === 0) return null;
  const what = group === undefined ? moved : `group ${group}`;
  return <MoveMenu text={moved === name ? 'Move' : `Move ${what}`} resources={[moved]} what={what} targets={targets} />;
}
