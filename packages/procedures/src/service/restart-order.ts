/** Whether a service may be restarted, and in which order of its nodes. */
import { resourceIdOf, type ServiceParts, unreachableNodes } from '@systole/cib';
import { sh } from '@systole/kernel';
import { noNode } from '@systole/language/edits/operation';
import { cannotStartAgain } from '@systole/language/edits/restart';
import { type ClusterState, observedRows, startBlockers } from '@systole/pe';
import { refused } from '../run.ts';
import { serviceNamed } from '../service-parts.ts';
import { type Copy, copiesOf, holdersOf } from './copies.ts';

/** @throws SystoleError `refused` unless the cluster would restart the service. */
export function needRestartable(state: ClusterState, { name, servers }: ServiceParts): void {
  const rows = observedRows(state).filter(({ id }) => servers.includes(resourceIdOf(id)));
  if (rows.length === 0)
    throw refused(`${name} has no server to restart; use: ${sh`systole resource restart ${name}`}`);
  if (state.instancesByConfigId.get(name)?.some((one) => one.kind === 'clone' && one.isPromotable) === true)
    throw refused(
      `${name} has a primary and replicas; update one node at a time with: systole node reboot --run COMMAND`,
    );
  if (rows.some(({ managed }) => !managed))
    throw refused(`${name} is unmanaged, blocked or in maintenance; see systole status`);
  if (rows.some(({ flags }) => flags.includes('disabled')))
    throw refused(`${name} is stopped; start it with: ${sh`systole resource start ${name}`}`);
  const needed = startBlockers(state, name);
  if (needed.length > 0) throw cannotStartAgain(name, needed);
}

/** The nodes where the service is broken, then the standbys, and then those with its address. */
export function restartOrder(state: ClusterState, service: ServiceParts): readonly string[] {
  const holders = holdersOf(state, service);
  const rank = (copy: Copy): number =>
    (copy.isServing && !copy.hasFailed ? 1 : 0) + (holders.includes(copy.node) ? 2 : 0);
  const banned = unreachableNodes(state.cib.configuration, service.name);
  const all = copiesOf(state, service).filter(
    ({ node, isActive, hasFailed, isAvailable }) => isActive || (isAvailable && (hasFailed || banned.includes(node))),
  );
  const copies =
    service.isCloned || all.every(({ isActive }) => !isActive) ? all : all.filter(({ isActive }) => isActive);
  return copies.toSorted((a, b) => rank(a) - rank(b) || (a.node < b.node ? -1 : 1)).map((copy) => copy.node);
}

/** The nodes that a deploy would restart, in order. `node` limits it to one instance. @throws SystoleError if it cannot run. */
export function planDeploy(state: ClusterState, name: string, node?: string): readonly string[] {
  const service = serviceNamed(state.cib.configuration, name);
  needRestartable(state, service);
  const names = state.nodes.map((one) => one.name);
  if (node !== undefined && !names.includes(node)) throw noNode(node, names);
  if (node !== undefined && !service.isCloned)
    throw refused(`${name} runs on one node at a time, so --node does not apply`);
  const order = restartOrder(state, service);
  if (order.length === 0) throw refused(`${name} is not running; to find out why: ${sh`systole explain ${name}`}`);
  return order.filter((one) => (node ?? one) === one);
}
