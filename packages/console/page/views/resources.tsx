/** All resources as a table: problems first, with groups that fold, and filters by state, node and text. */
import { Boxes, ChevronRight, SearchX } from 'lucide';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useCluster } from '../cluster.ts';
import { Filters, SearchField, Select } from '../components/fields.tsx';
import { Icon } from '../components/icon.tsx';
import { Empty, PageHeader, TableHead, usePaged } from '../components/layout.tsx';
import { Badge } from '../components/status.tsx';
import { Command } from '../components/text.tsx';
import { countOf, listOf } from '../format.ts';
import { type Branch, branchesOf, filterInstances } from '../model/resource-tree.ts';
import { countByState, type Instance, isProblem, nodesOf, resourceStates, worstOf } from '../model/states.ts';
import { pathTo, updateQuery } from '../router.ts';

/** With more matching instances than this, healthy groups start folded. */
const unfoldedMax = 30;
const pageSize = 40;

export function Resources({ query }: { readonly query: URLSearchParams }): JSX.Element {
  const { status, instances } = useCluster();
  const filter = { text: query.get('find') ?? '', state: query.get('state') ?? '', node: query.get('node') ?? '' };
  const anyState = filterInstances(instances, { ...filter, state: '' });
  const found = filterInstances(anyState, { text: '', node: '', state: filter.state });
  const { shown, more } = usePaged(branchesOf(found), pageSize);
  const nodes = [['', 'All nodes'] as const, ...status.nodes.map(({ name }) => [name, name] as const)];
  return (
    <>
      <PageHeader title="Resources">
        <Filters>
          <SearchField label="Search resources" value={filter.text} onChange={(find) => updateQuery({ find })} />
          <Select label="Node" value={filter.node} options={nodes} onChange={(node) => updateQuery({ node })} />
        </Filters>
      </PageHeader>
      <div class="toggles" role="group" aria-label="Filter by state">
        <button type="button" aria-pressed={filter.state === ''} onClick={() => updateQuery({ state: '' })}>
          All <span>{anyState.length}</span>
        </button>
        {countByState(anyState).map(([state, count]) => (
          <button
            key={state}
            type="button"
            aria-pressed={filter.state === state}
            onClick={() => updateQuery({ state })}
          >
            <span class={`dot ${resourceStates[state].tone}`} />
            {resourceStates[state].label} <span>{count}</span>
          </button>
        ))}
      </div>
      <p role="status" class="visually-hidden">
        {countOf(found.length, 'resource')} shown
      </p>
      <div class="card flush">
        {instances.length === 0 && (
          <Empty icon={Boxes}>
            No resources are configured. Add one with <Command text="systole configure" />
          </Empty>
        )}
        {instances.length > 0 && found.length === 0 && (
          <Empty icon={SearchX}>
            No resources match. <a href="/resources">Clear the filters</a>
          </Empty>
        )}
        {found.length > 0 && (
          <table class="resource-table">
            <TableHead columns={['Name', 'State', 'Node', 'Agent']} />
            {shown.map((branch) => (
              <BranchRows key={branch.name} branch={branch} isSmallList={found.length <= unfoldedMax} />
            ))}
          </table>
        )}
      </div>
      {more}
    </>
  );
}

function BranchRows({ branch, isSmallList }: { readonly branch: Branch; readonly isSmallList: boolean }): JSX.Element {
  const { name, isContainer, instances } = branch;
  const [choice, setChoice] = useState<boolean>();
  const hasProblem = instances.some(isProblem);
  const isOpen = !isContainer || (choice ?? (isSmallList || hasProblem));
  const worst = worstOf(instances);
  const count = instances.filter(({ state }) => state === worst?.state).length;
  return (
    <tbody>
      {isContainer && worst !== undefined && (
        <tr class="parent">
          <th scope="row">
            <span>
              <button
                type="button"
                aria-expanded={isOpen}
                aria-label={`Members of ${name}`}
                onClick={() => setChoice(!isOpen)}
              >
                <Icon of={ChevronRight} />
              </button>
              <a href={pathTo('resource', name)}>{name}</a>
            </span>
          </th>
          <td>
            <Badge tone={worst.tone}>
              {count === instances.length ? count : `${count} of ${instances.length}`}{' '}
              {resourceStates[worst.state].label.toLowerCase()}
            </Badge>
          </td>
          <td>{listOf(nodesOf(instances))}</td>
          <td />
        </tr>
      )}
      {isOpen && instances.map((instance, index) => <Row key={`${instance.row.id} ${index}`} instance={instance} />)}
    </tbody>
  );
}

const Row = ({ instance: { row, name, tone, label } }: { readonly instance: Instance }): JSX.Element => (
  <tr class={row.within === undefined ? '' : 'member'}>
    <th scope="row">
      <a href={pathTo('resource', name)}>{row.id}</a>
    </th>
    <td>
      <Badge tone={tone}>{label}</Badge>
    </td>
    <td>{listOf(row.nodes)}</td>
    <td class="muted">{row.agent}</td>
  </tr>
);
