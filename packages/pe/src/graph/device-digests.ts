/**
 * Digests of the unfencing devices, stored when a node is fenced or unfenced. They later show whether a device's
 * parameters have changed, in which case the node must be unfenced again.
 */
import { metaAttribute } from '@systole/cib';
import type { ClusterState } from '../cluster-state/cluster-state.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import { compareUnfencing, currentDigests } from '../cluster-state/digests.ts';
import { isPrimitive, primitive } from './subject.ts';
import type { Subject } from './plan-elements.ts';

export interface DeviceDigests {
  /** `ID:AGENT:DIGEST,` for each device. */
  readonly all: string;
  /** The same without secret parameters. */
  readonly secure: string;
  /** At least one device has changed since the node was unfenced. */
  readonly hasChanged: boolean;
}

export function deviceDigests(clusterState: ClusterState, devices: readonly Subject[], node: Node): DeviceDigests {
  let all = '';
  let secure = '';
  let hasChanged = false;
  for (const subject of devices) {
    const device = primitive(subject);
    const agent = device.agent.type;
    const now = currentDigests(clusterState, device, node, 'stonith-on', 0, undefined);
    all += `${device.id}:${agent}:${now.all},`;
    secure += `${device.id}:${agent}:${now.secure()},`;
    const comparison = compareUnfencing(clusterState, device, agent, node);
    hasChanged ||= comparison === 'reload' || comparison === 'restart';
  }
  return { all, secure, hasChanged };
}

/**
 * The devices that provide unfencing, in reverse configuration order to match the digests that nodes have already
 * stored.
 */
export function unfencingDevicesOf(subjects: readonly Subject[]): readonly Subject[] {
  const found: Subject[] = [];
  const add = (subject: Subject): void => {
    for (const child of subject.children) add(child);
    if (subject.children.length > 0 || !isPrimitive(subject) || !primitive(subject).isFenceDevice) return;
    if (subject.of.needsUnfencing || metaAttribute(subject.of.meta, 'provides') === 'unfencing') found.push(subject);
  };
  for (const subject of subjects) add(subject);
  return found.toReversed();
}
