/** One resource: its state and problems, the actions on it, and why it runs where it does. */
import { ArrowRightLeft, Eraser, Hand, Play, RotateCw, Square } from 'lucide';
import type { JSX } from 'preact';
import { useCluster } from '../cluster.ts';
import { Action } from '../components/action.tsx';
import { Icon } from '../components/icon.tsx';
import { Card, PageHeader, ShortList } from '../components/layout.tsx';
import { Placement } from '../components/placement.tsx';
import { Problems } from '../components/problems.tsx';
import { Badge } from '../components/status.tsx';
import { listOf } from '../format.ts';
import { quoted } from '../model/form-lines.ts';
import { groupOf } from '../model/resource-tree.ts';
import { baseName, type Instance, instancesNamed, nodesOf, nodeState, worstOf } from '../model/states.ts';
import { pathTo } from '../router.ts';
import { InstanceRow, RelatedLinks } from './related.tsx';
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
  const description = (
    <>
      {[worst?.name === name ? agent : '', nodes.length === 0 ? '' : `on ${listOf(nodes)}`].filter(Boolean).join(' ')}
      {within !== undefined && within !== name && (
        <>
          {' '}
          · part of <a href={pathTo('resource', within)}>{within}</a>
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
        {instances.length > 0 && <Actions name={name} instances={instances} />}
      </PageHeader>
      <Problems problems={problems} subject={name} />
      <div class="columns">
        <Card title="Placement">
          <Placement name={name} offered={problems.flatMap(({ remedies }) => remedies.map(({ command }) => command))} />
        </Card>
        <div class="stack">
          {family.length > 1 && (
            <Card title={`Members of ${within ?? name}`}>
              <ShortList>
                {family.map((one, index) => (
                  <InstanceRow key={`${one.row.id} ${index}`} instance={one} showsNodes />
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

interface Props {
  readonly name: string;
  readonly instances: readonly Instance[];
}

function Actions({ name, instances }: Props): JSX.Element {
  const { failures } = useCluster().status;
  const rows = instances.map(({ row }) => row);
  const hasFailed = failures.some(({ resource }) => instances.some((one) => one.name === baseName(resource)));
  const id = quoted(name);
  return (
    <div class="actions">
      <Move name={name} instances={instances} />
      {nodesOf(instances).length > 0 && (
        <Action label={`Restart ${name}`} text="Restart" icon={RotateCw} does={`resource restart ${id}`} />
      )}
      {hasFailed && (
        <Action label={`Clean up ${name}`} text="Clean up" icon={Eraser} does={{ act: 'cleanUp', resource: name }} />
      )}
      {rows.every(({ managed }) => managed) ? (
        <Action label={`Unmanage ${name}`} text="Unmanage" icon={Hand} does={`resource unmanage ${id}`} />
      ) : (
        <Action label={`Manage ${name}`} text="Manage" icon={Hand} does={`resource manage ${id}`} />
      )}
      {rows.some(({ flags }) => flags.includes('disabled')) ? (
        <Action label={`Start ${name}`} text="Start" icon={Play} variant="primary" does={`resource start ${id}`} />
      ) : (
        <Action label={`Stop ${name}`} text="Stop" icon={Square} does={`resource stop ${id}`} />
      )}
    </div>
  );
}

/** A group member moves with its whole group. A resource that is active on several nodes cannot be moved. */
function Move({ name, instances }: Props): JSX.Element | null {
  const { status, instances: all } = useCluster();
  const group = groupOf(all, name)?.name;
  const moved = instances[0]?.row.within ?? name;
  const [source, ...others] = nodesOf(instancesNamed(all, moved).filter(({ row }) => row.role !== 'Unpromoted'));
  const targets = status.nodes.filter((node) => node.name !== source && nodeState(node).tone === 'ok');
  if (source === undefined || others.length > 0 || targets.length === 0) return null;
  const what = group === undefined ? moved : `group ${group}`;
  return (
    <details class="dropdown">
      <summary class="button">
        <Icon of={ArrowRightLeft} />
        {moved === name ? 'Move' : `Move ${what}`}
      </summary>
      <div onClick={({ currentTarget }) => currentTarget.parentElement?.removeAttribute('open')}>
        {targets.map(({ name: node }) => (
          <Action
            key={node}
            label={`Move ${what} to ${node}`}
            text={`to ${node}`}
            does={`resource move ${quoted(moved)} ${quoted(node)}`}
          />
        ))}
      </div>
    </details>
  );
}
