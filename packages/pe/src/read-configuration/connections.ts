/** Links remote and guest nodes to their connections, and launched resources to their launchers. */
import { type DraftInstance, type DraftPrimitive, findNode, type Reader } from './reader.ts';
import { assumedUnclean } from './nodes.ts';

/**
 * Links a resource to the launcher named by its `container` meta attribute, which is configured or, for a guest's
 * connection, implicit.
 */
export function linkLauncher(reader: Reader, instance: DraftInstance): void {
  if (instance.kind !== 'primitive') {
    for (const child of instance.children) linkLauncher(reader, child);
    return;
  }
  const name = instance.meta.get('container');
  if (name === undefined || name === instance.id) return;
  const launcher = reader.instanceById.get(name);
  if (launcher?.kind === 'primitive') {
    instance.launcher = launcher;
    launcher.launched.push(instance);
  } else {
    reader.messages.push({
      level: 'error',
      text: `${instance.id}: its container resource "${name}" does not exist`,
    });
  }
}

/**
 * Links a connection to its node, which is a guest node if the connection has a launcher and a remote node otherwise.
 * Call it after `linkLauncher`.
 */
export function linkConnection(reader: Reader, instance: DraftInstance): void {
  if (instance.kind !== 'primitive' || !instance.isConnection) return;
  const node = findNode(reader, instance.id);
  if (node === undefined) return;
  node.connection = instance;
  if (instance.launcher === undefined) {
    node.isUnclean = assumedUnclean(reader);
  } else {
    node.kind = 'guest';
    node.attributes.set('#kind', 'container');
  }
}

/** Links the connection of a removed guest to the launcher recorded in its history. */
export function linkRemovedLaunched(reader: Reader, instance: DraftPrimitive, containerId: string): void {
  const launcher = reader.instanceById.get(containerId);
  if (launcher?.kind !== 'primitive' || instance.launcher !== undefined || !instance.isRemovedLaunched) return;
  instance.launcher = launcher;
  launcher.launched.push(instance);
  const node = findNode(reader, instance.id);
  if (node?.connection === instance) node.kind = 'guest';
}
