/** Where a service keeps its data, and the state of each copy if it has a replicated volume. */
import type { ServiceData, ServiceRow } from '@systole/api';
import type { JSX } from 'preact';
import { useCluster } from '../cluster.ts';
import { Card, ShortList } from '../components/layout.tsx';
import { Badge, StatusLine } from '../components/status.tsx';
import { copiesOf, type DataCopy } from '../model/data-copies.ts';
import { pathTo } from '../router.ts';

export function Data({ service, data }: { readonly service: ServiceRow; readonly data: ServiceData }): JSX.Element {
  const { description, isInferred, fix } = data;
  const copies = copiesOf(service.name, useCluster().status.resources);
  // With a volume, the badges of the copies say whether the data is safe.
  const isConfirmed = isInferred !== true && copies === undefined;
  return (
    <Card title="Data">
      {fix === undefined && !isConfirmed ? (
        <p>Storage: {description}</p>
      ) : (
        <StatusLine tone={fix === undefined ? 'ok' : 'warning'}>Storage: {description}</StatusLine>
      )}
      {isInferred === true && <p class="muted">This is the result of an inspection, which can miss data.</p>}
      {fix !== undefined && <p class="muted">A failover would leave this data behind. To fix that, {fix}</p>}
      {copies?.length === 0 && <p class="muted">Neither copy is running, so their states are unknown.</p>}
      {copies !== undefined && (
        <ShortList>
          {copies.map((copy) => (
            <CopyLine key={copy.node} copy={copy} />
          ))}
        </ShortList>
      )}
    </Card>
  );
}

const CopyLine = ({ copy: { node, isMounted, tone, label, detail } }: { readonly copy: DataCopy }): JSX.Element => (
  <li>
    <div class="split">
      <span>
        Copy on <a href={pathTo('node', node)}>{node}</a> {isMounted && <span class="tag">mounted</span>}
      </span>
      <Badge tone={tone}>{label}</Badge>
    </div>
    {detail !== '' && <p class="muted">{detail}</p>}
  </li>
);
