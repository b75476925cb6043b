/** The services as a simulated daemon's status shows them, computed by the production code. */
import type { ServiceRow } from '@systole/api';
import type { Cib } from '@systole/cib';
import type { ClusterNode } from '@systole/node';
import { serviceDefinitions, serviceRows } from '@systole/services/state/service-rows';
import { type CibReading, readCib } from '@systole/status/status-report';
import type { Machine } from '../machines/machine.ts';

const readings = new WeakMap<Cib, { readonly isQuorate: boolean; readonly reading: CibReading }>();

export function serviceRowsOf(node: ClusterNode, machine: Machine): readonly ServiceRow[] {
  const { cib, controller, isClusterIdle } = node;
  const { quorum, dc, state } = controller.state;
  const [isQuorate, at] = [quorum === 'held', machine.wall()];
  const known = readings.get(cib);
  const reading = known?.isQuorate === isQuorate ? known.reading : readCib(cib, { isQuorate, dc, at, timeZone: 'UTC' });
  readings.set(cib, { isQuorate, reading });
  const transition = { state: isClusterIdle ? 'idle' : 'busy', controller: state } as const;
  return serviceRows(serviceDefinitions(cib.configuration), { ...reading, quorate: isQuorate, transition }, at);
}
